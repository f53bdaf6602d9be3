"""Joins two new TAP devices, and delays the packets that the first one sends.

Usage: delay.py NEAR FAR DELAY_MS SPARED_ADDRESS...

It stands in for netem, which many kernels lack. ARP and packets to a spared address pass at once.
"""
import collections
import fcntl
import os
import select
import socket
import struct
import sys
import time

TUNSETIFF = 0x400454CA
TAP_WITHOUT_HEADER = 0x1002
IPV4 = b"\x08\x00"


def tap(name):
    fd = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(fd, TUNSETIFF, struct.pack("16sH", name.encode(), TAP_WITHOUT_HEADER))
    return fd


def send(fd, frame):
    try:
        os.write(fd, frame)
    except OSError:
        pass  # The device is down.


near, far = tap(sys.argv[1]), tap(sys.argv[2])
delay = float(sys.argv[3]) / 1000
spared = {socket.inet_aton(address) for address in sys.argv[4:]}
delayed = collections.deque()
print("ready", flush=True)
while True:
    wait = max(0, delayed[0][0] - time.monotonic()) if delayed else None
    for fd in select.select([near, far], [], [], wait)[0]:
        frame = os.read(fd, 65536)
        if fd == far:
            send(near, frame)
        elif frame[12:14] != IPV4 or frame[30:34] in spared:
            send(far, frame)
        else:
            delayed.append((time.monotonic() + delay, frame))
    while delayed and delayed[0][0] <= time.monotonic():
        send(far, delayed.popleft()[1])
