// Java libraries that Debian has not, with all that they need, by Maven.
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';

const run = promisify(execFile);

function dependency(coordinates) {
  const [group, artifact, version] = coordinates.split(':');
  const names = `<groupId>${group}</groupId><artifactId>${artifact}</artifactId>`;
  return `<dependency>${names}<version>${version}</version></dependency>`;
}

function dependencies(libraries) {
  return `<dependencies>
    ${libraries.map(dependency).join('\n    ')}
  </dependencies>`;
}

function pom(directory, libraries) {
  return `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>quoll</groupId><artifactId>interop</artifactId><version>1</version>
  <properties><outputDirectory>${directory}</outputDirectory></properties>
  ${dependencies(libraries)}
</project>
`;
}

/** Some POMs name other repositories. An empty folder replaces those, so only Central is asked. */
function centralOnly(directory) {
  const url = pathToFileURL(join(directory, 'no-repository'));
  const mirror = `<id>none</id><mirrorOf>*,!central</mirrorOf><url>${url}</url>`;
  return `<settings><mirrors><mirror>${mirror}</mirror></mirrors></settings>\n`;
}

/** Fills `directory` with the jars of `libraries` (GROUP:ARTIFACT:VERSION), unless it has them. */
export async function jarsFromMaven(directory, libraries) {
  const wanted = pom(directory, libraries);
  const [description, complete] = [join(directory, 'pom.xml'), join(directory, 'complete')];
  // The directory may have been filled under another path, and be in use there.
  const fetched = existsSync(complete) ? readFileSync(complete, 'utf8') : '';
  if (fetched.includes(dependencies(libraries))) return;
  // Those of another version must not stay on the class path.
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  writeFileSync(description, wanted);
  // As global settings, so that a mirror in the user's own settings still applies.
  const settings = join(directory, 'settings.xml');
  writeFileSync(settings, centralOnly(directory));
  const files = ['-gs', settings, '-f', description];
  // Maven ends before the optimizing compiler pays off.
  const MAVEN_OPTS = `-XX:TieredStopAtLevel=1 ${process.env.MAVEN_OPTS ?? ''}`;
  const env = { ...process.env, MAVEN_OPTS };
  await run('mvn', ['-q', '-B', ...files, 'dependency:copy-dependencies'], { env });
  writeFileSync(complete, wanted);
}
