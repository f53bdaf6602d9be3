"""Creates a znode that only its creator may read, and returns the ids in its ACL."""
import json
import logging
import os
import sys
import time

from kazoo.client import KazooClient
from kazoo.security import CREATOR_ALL_ACL


def identify(server, options, environment):
    os.environ.update(environment)
    client = KazooClient(server, connection_retry={"max_tries": 0}, **options)

    def wait(is_done):
        # kazoo 2.8 reports a rejected connection, and error -124, only by ending its thread.
        while not is_done():
            if not client._connection._connection_routine.is_alive():
                raise ConnectionError("rejected")
            time.sleep(0.01)

    try:
        wait(client.start_async().is_set)
        created = client.create_async("/kazoo", acl=CREATOR_ALL_ACL, ephemeral=True, sequence=True)
        wait(created.ready)
        path = created.get()
        return " ".join(sorted(":".join(entry.id) for entry in client.get_acls(path)[0]))
    finally:
        client.stop()


sys.stderr = open(sys.argv[1], "w", buffering=1)
logging.basicConfig()
for line in sys.stdin:
    try:
        reply = {"result": identify(*json.loads(line))}
    except Exception as error:
        reply = {"error": repr(error)}
    print(json.dumps(reply), flush=True)
