"""Runs the commands of version 1 of the AWS command line in one process.

A new process spends most of a second on its imports and the models of the services.

The program prints its port. A client sends the name of a folder with the files args, env and cwd.
It gets the exit code back, and finds the output in the files out and err.
"""
import contextlib
import functools
import gc
import os
import pathlib
import socket

from awscli.clidriver import create_clidriver
from botocore.loaders import JSONFileLoader, Loader

load_file = functools.cache(JSONFileLoader().load_file)
JSONFileLoader.load_file = lambda _, path: load_file(path)
list_services = functools.cache(Loader().list_available_services)
Loader.list_available_services = lambda _, type_name: list_services(type_name)
data_path = os.environ["AWS_DATA_PATH"]  # the import of awscli has set it
gc.set_threshold(100_000)


def run(folder):
    def read(name):
        return (folder / name).read_text().split("\0")[:-1]

    os.environ.clear()
    os.environ["AWS_DATA_PATH"] = data_path
    os.environ.update(pair.split("=", 1) for pair in read("env"))
    os.chdir(read("cwd")[0])
    with open(folder / "out", "w") as out, open(folder / "err", "w") as err:
        with contextlib.redirect_stdout(out), contextlib.redirect_stderr(err):
            try:
                return create_clidriver().main(read("args"))
            except SystemExit as usage:
                return usage.code


server = socket.create_server(("127.0.0.1", 0))
print(server.getsockname()[1], flush=True)
while True:
    client, _ = server.accept()
    with client, contextlib.suppress(ConnectionError):  # a test may interrupt the client
        code = run(pathlib.Path(client.makefile().readline().strip()))
        client.sendall(f"{code or 0}\n".encode())
