"""Emulates the links between hosts, packet by packet, so that the kernel's own TCP runs over them.

    unshare --map-root-user python3 emulator.py COUNT

Each host is a network namespace with a tun device. Host 0 has the address 10.0.0.1, host 1 has
10.0.0.2, and so on. The first line of output lists the paths of the namespaces.

Each line of input is a JSON list of changes, such as `{"from": 0, "to": 1, "delayMs": 300,
"bytesPerSecond": null, "loss": 0.02}`. The answer is one line: the bytes that each link has
delivered, and how late a packet was at most since the last answer. The program ends with its input.
"""

import ctypes
import fcntl
import heapq
import itertools
import json
import os
import random
import select
import struct
import subprocess
import sys
import time

CLONE_NEWNET = 0x40000000
TUNSETIFF = 0x400454CA
IFF_TUN_NO_PI = 0x1001

# A link drops a packet that would be queued for longer than this.
QUEUE_SECONDS = 0.2

# Packets below this size, such as heartbeats, are not counted, because their number depends on the run's duration.
COUNTED_BYTES = 256


class Link:
    """One direction between two hosts."""

    def __init__(self):
        self.delay = 0
        self.rate = None
        self.loss = 0
        self.free_at = 0
        self.delivered = 0

    def arrival(self, size, now):
        """When a packet arrives, or None if it is lost."""
        if self.rate is not None:
            if self.free_at - now > QUEUE_SECONDS:
                return None
            now = self.free_at = max(self.free_at, now) + size / self.rate
        if random.random() < self.loss:
            return None
        if size >= COUNTED_BYTES:
            self.delivered += size
        return now + self.delay


def add_host(host):
    """Moves this process to a new namespace. Returns its path, and the descriptor of its device."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), "cannot make a network namespace")
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH", b"wan", IFF_TUN_NO_PI))
    # CUBIC is the default of Linux. It suffers much more from lost packets than BBR does.
    commands = f"""link set lo up
        address add 10.0.0.{host + 1}/32 dev wan
        link set wan up txqueuelen 10000
        route add 10.0.0.0/24 dev wan congctl cubic"""
    subprocess.run(["ip", "-batch", "-"], input=commands, text=True, check=True)
    namespace = os.open("/proc/self/ns/net", os.O_RDONLY)
    return f"/proc/{os.getpid()}/fd/{namespace}", device


class Emulator:
    def __init__(self, devices):
        self.devices = devices
        self.links = [[Link() for _ in devices] for _ in devices]
        # A heap of (arrival, number, receiver, packet).
        self.under_way = []
        self.numbers = itertools.count()
        self.late = 0

    def change(self, changes):
        for change in changes:
            link = self.links[change["from"]][change["to"]]
            link.delay = change["delayMs"] / 1000
            link.rate = change["bytesPerSecond"]
            link.loss = change["loss"]
        delivered = [[link.delivered for link in row] for row in self.links]
        print(json.dumps({"delivered": delivered, "lateMs": 1000 * self.late}), flush=True)
        self.late = 0

    def take(self, sender):
        packet = os.read(self.devices[sender], 2048)
        is_ipv4 = packet[0] >> 4 == 4
        receiver = packet[19] - 1
        if not is_ipv4 or receiver not in range(len(self.devices)):
            return
        arrival = self.links[sender][receiver].arrival(len(packet), time.monotonic())
        if arrival is not None:
            heapq.heappush(self.under_way, (arrival, next(self.numbers), receiver, packet))

    def deliver(self):
        """Returns the seconds until the next packet is due, or None."""
        while self.under_way:
            wait = self.under_way[0][0] - time.monotonic()
            if wait > 0:
                return wait
            self.late = max(self.late, -wait)
            _, _, receiver, packet = heapq.heappop(self.under_way)
            os.write(self.devices[receiver], packet)
        return None

    def run(self):
        # Read unbuffered, because `select` would not report lines that are waiting in a buffer.
        control = open(0, "rb", buffering=0)
        while True:
            for ready in select.select([control, *self.devices], [], [], self.deliver())[0]:
                if ready is not control:
                    self.take(self.devices.index(ready))
                elif line := control.readline():
                    self.change(json.loads(line))
                else:
                    return


namespaces, devices = zip(*map(add_host, range(int(sys.argv[1]))))
print(json.dumps(namespaces), flush=True)
Emulator(devices).run()
