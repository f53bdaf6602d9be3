// The system properties that keep a Dubbo process on loopback and inside `directory`.
import { writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';

export const HOST = 'dubbo.test';

export function dubboProperties(directory) {
  // Given "localhost" or 127.x, Dubbo listens on all interfaces. It binds to any other name as
  // resolved, so the JVM gets a hosts file of its own in which every name is loopback.
  const hostsFile = join(directory, 'dubbo-hosts');
  writeFileSync(hostsFile, `127.0.0.1 localhost ${HOST} ${hostname()}\n`);
  return {
    'jdk.net.hosts.file': hostsFile,
    DUBBO_IP_TO_BIND: HOST,
    DUBBO_IP_TO_REGISTRY: HOST,
    'user.home': directory,
    'dubbo.network.interface.ignored': '.*',
    'dubbo.application.service-discovery.migration': 'FORCE_INTERFACE',
    'dubbo.service.shutdown.wait': 100,
  };
}
