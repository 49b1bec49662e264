"""Makes Python on Linux take the branches for macOS. `.ci/macos` imports this module into every interpreter.

It imitates only the names that the standard library offers there, and the behaviour of `waitid`. It cannot imitate
Aqua's Tk, kqueue or APFS.
"""

import _signal
import _socket
import fcntl
import os
import posix
import resource
import select
import signal
import sys
import sysconfig
import time
from types import SimpleNamespace

LINUX_ONLY_NAMES = {
    (os, posix): "sched_getaffinity sched_setaffinity pipe2 posix_fadvise posix_fallocate fdatasync pidfd_open "
    "memfd_create eventfd splice copy_file_range getrandom O_DIRECT O_TMPFILE O_PATH O_NOATIME getxattr setxattr "
    "listxattr removexattr getresuid setresuid getresgid setresgid",
    (_socket,): "TCP_KEEPIDLE TCP_USER_TIMEOUT TCP_QUICKACK TCP_CORK TCP_INFO SO_PEERCRED SOCK_NONBLOCK SOCK_CLOEXEC",
    (signal, _signal): "SIGRTMIN SIGRTMAX SIGPWR SIGPOLL SIGCLD SIGSTKFLT sigtimedwait sigwaitinfo pidfd_send_signal",
    (resource,): "prlimit RUSAGE_THREAD",
    (select,): "epoll POLLRDHUP",
    (time,): "CLOCK_BOOTTIME CLOCK_TAI pthread_getcpuclockid",
    (fcntl,): "F_SETPIPE_SZ F_GETPIPE_SZ",
}

# The name of the module with the build's settings depends on the platform.
sysconfig_module_name = sysconfig._get_sysconfigdata_name()
sysconfig._get_sysconfigdata_name = lambda: sysconfig_module_name
sysconfig.get_config_vars()

sys.platform = "darwin"  # This also makes "spawn" the default of multiprocessing.
sys.modules["_scproxy"] = SimpleNamespace(
    _get_proxies=dict, _get_proxy_settings=lambda: {"exclude_simple": False, "exceptions": ()}
)
_socket.TCP_KEEPALIVE = _socket.TCP_KEEPIDLE
fcntl.F_FULLFSYNC = 51  # Linux rejects it with EINVAL, as some file systems do on macOS.

for modules, names in LINUX_ONLY_NAMES.items():
    for module in modules:
        for name in names.split():
            vars(module).pop(name, None)
            if name in getattr(module, "__all__", ()):
                module.__all__.remove(name)
os.process_cpu_count = os.cpu_count  # The module `os` chooses this if it has no `sched_getaffinity`.

# On macOS, `waitid` also returns for a stopped child.
linux_waitid = os.waitid
os.waitid = lambda kind, id, options: linux_waitid(kind, id, options | os.WSTOPPED)
