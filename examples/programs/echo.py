#!/usr/bin/env python3
"""The `echo` workload: a node returns what it receives."""

from library import Body, Node

node = Node()


@node.handler
def echo(src: str, body: Body) -> Body:
    return {"echo": body["echo"]}


node.run()
