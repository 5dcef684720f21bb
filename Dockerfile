# This image contains the worker and the demos. To build it, run: docker build -t zk-app:latest .
# The file uses only the syntax of Docker's classic builder, so the build needs no plugin.
# To pin the base image by digest, add --build-arg BASE=python:3.15-slim@sha256:... (see k8s/hardening).
ARG BASE=python:3.15-slim
FROM ${BASE}

# To use a mirror of PyPI, add --build-arg PIP_INDEX_URL=https://...
ARG PIP_INDEX_URL

# Python writes no .pyc files, because the root file system is read-only. The sources are compiled below.
# Output is unbuffered, so that a demo's lines appear at once, even through kubectl exec.
# eventlet's DNS resolver is disabled, because it mishandles the search domains of Kubernetes.
# pytest's cache is disabled, because pytest would write it to the read-only folder of the tests.
# PYTHONPATH lets a program in /tmp import app.
ENV PYTHONDONTWRITEBYTECODE=1 \
    PYTHONPATH=/app \
    PYTHONUNBUFFERED=1 \
    EVENTLET_NO_GREENDNS=yes \
    PYTEST_ADDOPTS="-p no:cacheprovider"

# Create user 1000 (the same ID as in ZooKeeper's image) and its writable folders. Its home folder is /tmp.
RUN useradd --uid 1000 --user-group --no-create-home --home-dir /tmp app \
 && mkdir /shared /backup \
 && chown app:app /shared /backup

WORKDIR /app

# The packages have their own layer, so that editing a demo does not install them again. Only wheels are installed, so
# no architecture needs a compiler. Each wheel must match its hash in the lock file. The libraries' own tests are
# deleted to save space.
COPY requirements.txt requirements.lock ./
ENV PIP_NO_CACHE_DIR=1 PIP_DISABLE_PIP_VERSION_CHECK=1 PIP_ROOT_USER_ACTION=ignore
RUN pip install --only-binary=:all: --require-hashes -r requirements.lock \
 && { pip install --quiet --no-index -r requirements.txt \
      || { echo "requirements.lock does not match requirements.txt: run make lock, then build again"; exit 1; }; } \
 && cd "$(python3 -c 'import sysconfig; print(sysconfig.get_path("purelib"))')" \
 && find . -path '*/tests/*' -name 'test_*.py*' -delete

# The base image has no .pyc files for the standard library, and compiling it would take a third of each start of a
# worker, a job process or a demo. Importing the packages once stores the .pyc files of the modules that they use.
RUN PYTHONDONTWRITEBYTECODE= python3 -W ignore -c "import ctypes, eventlet.wsgi, flask, kazoo.client, numpy, \
pydantic.main, pytest, rich.console, runpy, PIL.TiffImagePlugin"

# Copy the worker and every script in the top folder, so that a new script needs no change here.
COPY app ./app
COPY *.py ./
# Make the files readable for user 1000, regardless of their author's umask. A script with a syntax error does not
# stop the build, because Python reports the error again when the script is run.
RUN chmod -R a+rX . && (python3 -m compileall -q . || true)

USER 1000:1000
# A worker listens on loopback by default. In a container it needs all addresses, or no service or probe could reach it.
ENV BIND=::
EXPOSE 5000
# CMD is used instead of ENTRYPOINT, so that `docker run zk-app:latest python3 demo_....py` also works. No shell is
# involved, so the worker is process 1. It receives SIGTERM directly and can hand over its role.
CMD ["python3", "-m", "app"]
