"""Answers the workload lock with Pottery's Redlock over the Redis servers of all nodes."""

import logging
import sys

import pottery
import redis
from client_loop import KEY_MISSING, VALUE_DIFFERS, Body, serve
from redis.backoff import NoBackoff
from redis.retry import Retry

logging.disable()  # Pottery logs a traceback for each timeout.
masters = [redis.Redis(host, socket_timeout=0.2, retry=Retry(NoBackoff(), 0)) for host in sys.argv[1].split(",")]
held: dict[tuple[int, int], pottery.Redlock] = {}


def answer(request: Body) -> Body:
    holder = (request["key"], request["owner"])
    if request["type"] == "release":
        if holder not in held:
            return KEY_MISSING
        held.pop(holder).release()
        return {}
    if holder not in held or not held[holder].locked():
        lock = pottery.Redlock(key=str(request["key"]), masters=masters, auto_release_time=2)
        if not lock.acquire(blocking=False):
            return VALUE_DIFFERS
        held[holder] = lock
    return {"token": None}


serve(answer, pottery.PotteryError, pottery.PrimitiveError)
