"""See run.mjs."""
import asyncio
import sys

from aiozk import ZKClient, exc

ZNODES = 20


async def is_right(zk, call):
    path = f"/aiozk-{call // 2}"
    if call % 2 == 1:
        return await zk.get_data(path) == path.encode()
    try:
        await zk.create(path, ephemeral=True)
    except exc.NodeExists:
        return True
    return False


async def main():
    zk = ZKClient(sys.argv[1], session_timeout=18)
    await zk.start()
    for i in range(ZNODES):
        await zk.create(f"/aiozk-{i}", f"/aiozk-{i}".encode(), ephemeral=True)
    print("ready", flush=True)
    while await asyncio.to_thread(sys.stdin.readline):
        results = await asyncio.gather(*(is_right(zk, call) for call in range(2 * ZNODES)))
        print(f"{sum(results)} right", flush=True)


asyncio.run(main())
