"""kazoo's side of bench/queue.mjs; libraries.mjs describes the commands."""
import json
import os
import sys
import threading

from kazoo.client import KazooClient

delivered = threading.Semaphore(0)


def open_queue(given, address):
    zk = KazooClient(given[address], timeout=given["timeoutMs"] / 1000)
    zk.start()
    return zk.LockingQueue(given["path"])


def consume(queue):
    while True:
        queue.get()
        delivered.release()
        queue.consume()


for line in sys.stdin:
    name, given = json.loads(line)
    if name == "open":
        producer = open_queue(given, "near")
        queues = [open_queue(given, "far") for _ in range(given["count"])]
    elif name == "consume":
        for queue in queues:
            threading.Thread(target=consume, args=(queue,), daemon=True).start()
    else:
        for _ in range(given["count"]):
            producer.put(b"0") if name == "put" else delivered.acquire()
    print(json.dumps({"result": ""}), flush=True)
os._exit(0)
