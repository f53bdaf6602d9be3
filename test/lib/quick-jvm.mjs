// Importing this makes every `java` that the suite or its children start use little CPU time.
// Benchmarks must not import it: they compare with ZooKeeper under the JVM's defaults.
// It uses PATH because Quoll reads JAVA_TOOL_OPTIONS and its like as its own configuration.
import { existsSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';

const folder = join(import.meta.dirname, 'jvm-bin');

export const quickFlags = readFileSync(join(folder, 'flags'), 'utf8').match(/^-.*/gm);

/** The same for the JDK's tools, such as javac and keytool. */
export const quickToolFlags = quickFlags.map((flag) => `-J${flag}`);

const others = (process.env.PATH ?? '').split(delimiter).filter((one) => one !== folder);
// Without Java, the suites must still find it missing.
if (others.some((one) => existsSync(join(one, 'java')))) {
  process.env.PATH = [folder, ...others].join(delimiter);
}
