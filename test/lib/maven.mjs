// Java libraries that Debian has not, with all that they need, by Maven.
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);

function dependency(coordinates) {
  const [group, artifact, version] = coordinates.split(':');
  const names = `<groupId>${group}</groupId><artifactId>${artifact}</artifactId>`;
  return `<dependency>${names}<version>${version}</version></dependency>`;
}

function pom(directory, libraries) {
  return `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>quoll</groupId><artifactId>interop</artifactId><version>1</version>
  <properties><outputDirectory>${directory}</outputDirectory></properties>
  <dependencies>
    ${libraries.map(dependency).join('\n    ')}
  </dependencies>
</project>
`;
}

/** Fills `directory` with the jars of `libraries` (GROUP:ARTIFACT:VERSION), unless it has them. */
export async function jarsFromMaven(directory, libraries) {
  const wanted = pom(directory, libraries);
  const [description, complete] = [join(directory, 'pom.xml'), join(directory, 'complete')];
  if (existsSync(complete) && readFileSync(complete, 'utf8') === wanted) return;
  // Those of another version must not stay on the class path.
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  writeFileSync(description, wanted);
  await run('mvn', ['-q', '-B', '-f', description, 'dependency:copy-dependencies']);
  writeFileSync(complete, wanted);
}
