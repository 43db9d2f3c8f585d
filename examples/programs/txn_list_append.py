#!/usr/bin/env python3
"""The `txn-list-append` workload, strictly serializable: the whole database is one value in lin-kv, replaced by compare-and-set.

--mistake lost-update   a transaction writes the database back without compare-and-set, and erases concurrent appends
"""

from library import TXN_CONFLICT, Body, Error, Node, Store, chosen_mistake

mistake = chosen_mistake("lost-update")
node = Node()
store = Store(node, "lin-kv")


@node.handler
def txn(src: str, body: Body) -> Body:
    before = store.read("database")
    lists = dict(before or {})
    done = []
    for function, key, value in body["txn"]:
        if function == "append":
            lists[str(key)] = [*lists.get(str(key), []), value]
        done.append([function, key, lists.get(str(key)) if function == "r" else value])
    if lists != (before or {}):
        if mistake == "lost-update":
            store.write("database", lists)
        elif not store.compare_and_set("database", before, lists):
            raise Error(TXN_CONFLICT, "another transaction committed first")
    return {"txn": done}


node.run()
