"""Answers the workload queue from the RabbitMQ on this node."""

import functools

import pika
from client_loop import Body, serve
from pika.adapters.blocking_connection import BlockingChannel
from pika.adapters.utils.connection_workflow import AMQPConnectorException
from pika.exceptions import AMQPError

QUEUE = "elements"
PERSISTENT = pika.BasicProperties(delivery_mode=2)


@functools.cache
def connect() -> BlockingChannel:
    # The connection stands still between requests, so it would miss heartbeats.
    channel = pika.BlockingConnection(pika.ConnectionParameters("localhost", heartbeat=0)).channel()
    channel.confirm_delivery()
    return channel


def answer(request: Body) -> Body:
    try:
        channel = connect()
        if request["type"] == "enqueue":
            channel.basic_publish("", QUEUE, str(request["element"]), PERSISTENT, mandatory=True)
            return {}
        delivery, _, body = channel.basic_get(QUEUE)
        if delivery is None:
            return {"element": None}
        channel.basic_ack(delivery.delivery_tag)
        return {"element": int(body)}
    except AMQPError:
        connect.cache_clear()
        raise


serve(answer, AMQPError, AMQPConnectorException)
