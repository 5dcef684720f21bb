"""Scripts that use a part of their process, for test_processes_like_real_ones.py. None needs a server.

Two copies of each run at once, with the arguments "one" and "two". HELPER is the text of two modules: helper
beside them, and store in the sibling folder common.
"""

HELPER = "names = []\n"
IMPORTS = "import atexit, logging, os, signal, sys, threading, time\n"
SCRIPTS = {
    "arguments": "time.sleep(0.1); print(__name__, sys.argv[1:], os.path.basename(sys.argv[0]))",
    "argparse": "import argparse; argparse.ArgumentParser().parse_args()",
    "own_globals": "name = sys.argv[1]; time.sleep(0.1); import __main__; print(__main__.name)",
    "own_module": "import helper; helper.names.append(sys.argv[1]); time.sleep(0.1); print(helper.names)",
    "late_import": """
def work():
    from helper import names
    names.append(sys.argv[1])
    time.sleep(0.1)
    print(names)
threading.Timer(0.1, work).start()
""",
    "module_in_another_folder": """
sys.path.append(os.path.join(os.path.dirname(__file__), "../common"))
import store
store.names.append(sys.argv[1])
time.sleep(0.1)
print(store.names)
""",
    "exit_number": "sys.exit(3)",
    "exit_text": "sys.exit('no such role')",
    "exit_builtin": "print('before'); exit(); print('after')",
    "exit_at_once": "atexit.register(print, 'atexit')\ntry: os._exit(4)\nfinally: print('finally')",
    "exit_in_a_thread": "t = threading.Thread(target=sys.exit, args=[5]); t.start(); t.join(); print('on')",
    "kill_itself": "try: os.kill(os.getpid(), signal.SIGKILL)\nfinally: print('finally')",
    "waits_for_threads": "atexit.register(print, 'atexit'); threading.Timer(0.2, print, ['late']).start()",
    "leaves_daemons": "t = threading.Timer(50, print, ['late']); t.daemon = True; t.start()",
    "waits_for_executors": """
from concurrent.futures import ThreadPoolExecutor
ThreadPoolExecutor().submit(lambda: time.sleep(0.1 * len(sys.argv)) or print("done"))
""",
    "own_threads": """
threading.Thread(target=time.sleep, args=[5], name=sys.argv[1], daemon=True).start()
time.sleep(0.1)
print([each.name for each in threading.enumerate()], threading.current_thread() is threading.main_thread())
""",
    "main_thread_ends": """
def report():
    print(threading.main_thread().is_alive())
    threading.main_thread().join()
    print(threading.main_thread().is_alive())
threading.Thread(target=report).start()
time.sleep(0.5)
""",
    "own_logging": """
logging.basicConfig(level="INFO" if sys.argv[1] == "one" else "ERROR", format=sys.argv[1] + " %(message)s")
time.sleep(0.1)
logging.info("info")
logging.getLogger("mine").error("error")
""",
    "own_logger": """
log = logging.getLogger("mine")
log.addHandler(logging.StreamHandler())
log.setLevel("INFO")
time.sleep(0.1)
log.info(sys.argv[1])
""",
    "logging_from_a_dictionary": """
import logging.config
older = logging.getLogger("older")
handlers = {"screen": {"class": "logging.StreamHandler"}}
loggers = {"named": {"handlers": ["screen"], "propagate": sys.argv[1] == "one"}}
root = {"handlers": ["screen"]}
logging.config.dictConfig({"version": 1, "handlers": handlers, "loggers": loggers, "root": root})
newer = logging.getLogger("newer")
time.sleep(0.1)
for log in older, newer, logging.getLogger("named"):
    log.error(log.name)
""",
    "own_log_file": """
import logging.config
file = {"class": "logging.FileHandler", "filename": sys.argv[1] + ".log", "mode": "w"}
logging.config.dictConfig({"version": 1, "handlers": {"file": file}, "root": {"handlers": ["file"]}})
time.sleep(0.1)
logging.error("written")
print(os.path.getsize(file["filename"]))
""",
    "logging_shutdown": """
from logging.handlers import MemoryHandler
logging.basicConfig(handlers=[MemoryHandler(10, target=logging.StreamHandler(sys.stdout))])
logging.warning(sys.argv[1])
time.sleep(0.1)
logging.shutdown()
print("has shut down")
""",
    "logger_of_a_library": """
import kazoo.client
logging.getLogger("kazoo").setLevel("INFO" if sys.argv[1] == "one" else "ERROR")
time.sleep(0.1)
print(kazoo.client.log.getEffectiveLevel())
""",
    "own_variables": "os.environ.setdefault('ROLE', sys.argv[1]); time.sleep(0.1); print(os.getenv('ROLE'))",
    "wrapped_output": "import io; sys.stdout = io.TextIOWrapper(sys.stdout.buffer, 'utf-8'); print('Zoë')",
    "signal_handler": "signal.signal(signal.SIGTERM, print); print(signal.getsignal(signal.SIGTERM))",
    "bytes_and_text": "print('Zoë ✓', flush=True); sys.stdout.buffer.write(b'bytes')",
    "pickle": """
import pickle
class Job: pass
time.sleep(0.1)
print(type(pickle.loads(pickle.dumps(Job()))) is Job)
""",
    "green_threads": "import eventlet; eventlet.spawn_after(50, print, 2); eventlet.spawn(print, 1).wait()",
    "monkey_patch": """
import eventlet
eventlet.monkey_patch()
eventlet.spawn(print, "first")
time.sleep(0.1)
print("second")
""",
}
