# Installs the image's Node.js and the current LTS into .tmp, and gives the LTS npm 12.
set -euo pipefail

for major in "$IMAGE_NODE" "$LTS"; do
  home=$PWD/.tmp/node-$major
  [ -x "$home/bin/node" ] || micromamba create -q -y -p "$home" -c conda-forge "nodejs=$major"
done
PATH=$LTS_HOME/bin:$PATH
[[ $(npm --version) == 12.* ]] || npm install --global --prefix "$LTS_HOME" npm@12
