"""An echo server, and a test of it that knows nothing about the simulator."""

import os
import socket
import sys
import time

peer = socket.socket(type=socket.SOCK_DGRAM)
if sys.argv[1:] == ["serve"]:
    peer.bind(("", 7000))
    while True:
        peer.sendto(*peer.recvfrom(16))

peer.settimeout(float(os.environ["LIMIT"]))
try:
    for _ in range(15):
        peer.sendto(b"ping", ("a", 7000))
        peer.recv(16)
        time.sleep(0.2)
except OSError as error:
    print(f"FAILED test_responds - {error!r}")
    sys.exit(1)
