"""Prints a history of five clients, in which 1 % of the outcomes are unknown.

usage: generate.py WORKLOAD OPERATIONS FAULT SEED

WORKLOAD is queue, stack, set-N (adds, removes and lookups of N elements), set-N-reads (also reads of the whole set) or
growing-set (adds of distinct elements, and 30 reads). FAULT is none, or says what the object does wrong after three quarters of
the operations: `lose` drops its elements, and `reorder` reverses them. Clients do not always notice a fault.
"""
import json
import random
import sys

CLIENTS = 5
UNKNOWN_SHARE = 0.01


def schedule(count, draw):
    """Returns operations without requests, in the order in which they take effect."""
    idle_times = [0] * CLIENTS
    timed = []
    for _ in range(count):
        client = idle_times.index(min(idle_times))
        invoke = idle_times[client] + draw.randint(1, 100)
        effect = invoke + draw.randint(1, 500)
        idle_times[client] = effect + draw.randint(1, 500)
        timed.append((effect, {"process": client, "invoke": invoke, "return": idle_times[client]}))
    return [operation for _, operation in sorted(timed, key=lambda pair: pair[0])]


def apply_to_sequence(workload, held, number, draw):
    insert, remove, position = ("enqueue", "dequeue", 0) if workload == "queue" else ("push", "pop", -1)
    if draw.random() < 0.5:
        held.append(number)
        return insert, number, None
    return remove, None, held.pop(position) if held else None


def apply_to_set(workload, held, number, count, draw):
    if workload == "growing-set":
        op = "read" if number % (count // 30) == 0 else "add"
        element = number
    else:
        op = draw.choice(["add", "remove", "contains"] * 3 + ["read"] * workload.endswith("reads"))
        element = draw.randint(1, int(workload.split("-")[1]))
    if op == "read":
        return op, None, sorted(held)
    if op == "contains":
        return op, element, element in held
    if op == "add":
        held.add(element)
    else:
        held.discard(element)
    return op, element, None


def main(workload, count, fault, seed):
    draw = random.Random(seed)
    model = "set" if "set" in workload else workload
    held = set() if model == "set" else []
    operations = schedule(count, draw)
    for number, operation in enumerate(operations, 1):
        if number > count * 3 // 4 and len(held) > 2 and fault != "none":
            {"lose": type(held).clear, "reorder": list.reverse}[fault](held)
            fault = "none"
        if model == "set":
            op, value, result = apply_to_set(workload, held, number, count, draw)
        else:
            op, value, result = apply_to_sequence(workload, held, number, draw)
        operation.update(op=op, value=value, result=result, status="ok")
    print(json.dumps({"history": "quorate/1", "model": model, "init": None}))
    timeouts = [0] * CLIENTS
    for number, operation in enumerate(sorted(operations, key=lambda operation: operation["invoke"])):
        client = operation["process"]
        operation.update(id=number, process=client + CLIENTS * timeouts[client])
        if draw.random() < UNKNOWN_SHARE:
            operation.update({"status": "unknown", "result": None, "return": None})
            timeouts[client] += 1
        print(json.dumps(operation))


if len(sys.argv) != 5:
    raise SystemExit(__doc__)
main(sys.argv[1], int(sys.argv[2]), sys.argv[3], int(sys.argv[4]))
