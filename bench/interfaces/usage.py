"""`usage.py PROGRAM…` runs a program, and writes its CPU time and memory to descriptor 3. Child processes count too."""

import contextlib
import ctypes
import json
import os
import resource
import subprocess
import sys

PR_SET_CHILD_SUBREAPER = 36

# A model's process may outlive its parent for a moment.
ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
code = subprocess.run(sys.argv[1:], check=False).returncode
with contextlib.suppress(ChildProcessError):
    while True:
        os.wait()
usage = resource.getrusage(resource.RUSAGE_CHILDREN)
os.write(3, json.dumps({"seconds": usage.ru_utime + usage.ru_stime, "mb": usage.ru_maxrss * 1024 / 1e6}).encode())
sys.exit(code)
