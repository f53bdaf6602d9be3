"""Holders of kazoo locks. ../lib/clients.mjs describes the commands."""

import collections
import json
import logging
import os
import sys
import threading
import time

from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import KazooException

POLL_SECONDS = 0.1
RETRY = {"max_tries": -1, "max_delay": 1}
holders = []
probe = 1


class Holder:
    """The only contender for its lock. It sends nothing but pings until it is probed."""

    def __init__(self, arguments):
        self.path = arguments["path"]
        self.records = collections.Counter()
        self.answered = 0
        self.has_lock = False
        self.is_connected = False
        self.client = KazooClient(
            hosts=arguments["servers"],
            timeout=int(arguments["timeoutMs"]) / 1000,
            randomize_hosts=False,
            connection_retry=RETRY,
            command_retry=RETRY,
        )
        self.client.add_listener(self.on_state)
        threading.Thread(target=self.loop, daemon=True).start()

    def on_state(self, state):
        if self.is_connected:
            self.records["disconnections"] += 1
            # A suspended holder must stop its work, because it cannot know that the lock is its own.
            self.records["lostLeaderships"] += int(self.has_lock)
        self.is_connected = state == KazooState.CONNECTED
        if state == KazooState.LOST:
            self.records["expired"] += 1
            self.has_lock = False

    def loop(self):
        self.client.start(timeout=600)
        path = self.path + "-lock"
        lock = self.client.Lock(path)
        while True:
            asked = probe
            try:
                if not self.has_lock:
                    self.has_lock = lock.acquire()
                    # For the next session, because an acquired lock cannot be acquired again.
                    lock = self.client.Lock(path)
                elif self.answered != asked:
                    self.client.set(path, b"")
                    self.answered = asked
            except KazooException as error:
                logging.warning("%s: %r", path, error)
            time.sleep(POLL_SECONDS)

    def collect(self):
        records = self.records
        self.records = collections.Counter()
        records["unrecovered"] = int(self.answered != probe)
        return {"kind": "Lock", "path": self.path, **records}


def run(name, arguments):
    global probe
    if name == "open":
        holders.append(Holder(arguments))
    elif name == "probe":
        probe += 1
    elif name == "pending":
        return sum(holder.answered != probe for holder in holders)
    elif name == "collect":
        return [holder.collect() for holder in holders]
    return None


logging.basicConfig(filename=sys.argv[1], format="%(asctime)s %(message)s")
for line in sys.stdin:
    command, *words = json.loads(line)
    result = run(command, dict(word.split("=", 1) for word in words))
    print(json.dumps({"result": json.dumps(result)}), flush=True)
os._exit(0)
