#!/usr/bin/env bash
# Stands in for the two keytool commands with which Bitnami's chart turns a PKCS#12 file and a CA
# certificate into new stores. Quoll recognises both formats by content, so a copy is enough.
set -e

# A derived image may have installed Java.
mapfile -t programs < <(type -ap keytool)
for program in "${programs[@]}"; do
  [[ $program -ef $0 ]] || exec "$program" "$@"
done

unsupported() {
  echo 'error: this image has no Java. Its keytool can only import one PEM or PKCS#12 file into a new store, with the same password; create other stores elsewhere, and mount them' >&2
  exit 1
}

action=$1
declare -A option
shift || unsupported
while (($# > 0)); do
  if [[ $1 == -noprompt ]]; then shift; else option[$1]=$2 && shift 2 || unsupported; fi
done

case $action in
  -importkeystore)
    [[ ${option[-srcstorepass]} == "${option[-deststorepass]}" ]] || unsupported
    source=${option[-srckeystore]} store=${option[-destkeystore]}
    ;;
  -import | -importcert) source=${option[-file]} store=${option[-keystore]} ;;
  *) unsupported ;;
esac
# The real keytool adds to an existing store, which a copy would replace.
[[ -n $source && -n $store && ! -e $store ]] || unsupported
cp -- "$source" "$store"
