"""Restarts a program whenever it exits, as Kubernetes does: `python again.py -m rq.cli worker`."""

import subprocess
import sys

while True:
    subprocess.run([sys.executable, *sys.argv[1:]], check=False)
