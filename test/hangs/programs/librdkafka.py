"""librdkafka with its default timeouts and retries: three producers, and a consumer in a group."""
import itertools
import time

from confluent_kafka import Consumer, KafkaException, Producer
from lanes import hosts, report, start

PARTITIONS = range(3)
IDEMPOTENT, TRANSACTIONS, PLAIN = TOPICS = ["librdkafka-idempotent", "librdkafka-transactions", "librdkafka-plain"]


def settings_for(topic):
    def on_error(error):
        if error.fatal():
            report_all("fatal", topic, 0, error)

    brokers = ",".join(f"{host}:9092" for host in hosts)
    # The log then shows which leaders the client has heard of.
    return {"bootstrap.servers": brokers, "client.id": topic, "error_cb": on_error, "debug": "topic"}


def report_all(kind, topic, number, *details):
    for partition in PARTITIONS:
        report(kind, f"{topic}/{partition}", number, *details)


def on_delivery(error, record):
    lane, number = f"{record.topic()}/{record.partition()}", int(record.value())
    if error is not None:
        report("failed", lane, number, error)
    else:
        # The response to a repeated batch may have no offset.
        report("acknowledged", lane, number, "" if record.offset() is None else record.offset())


def produce(topic, pace_s, settings):
    producer = Producer({**settings_for(topic), **settings})
    for number in itertools.count(1):
        report_all("called", topic, number)
        for partition in PARTITIONS:
            producer.produce(topic, str(number), partition=partition, on_delivery=on_delivery)
        time.sleep(pace_s)
        producer.poll(0)


def retry(call):
    while True:
        try:
            return call()
        except KafkaException as exception:
            if not exception.args[0].retriable():
                raise


def transact(topic):
    producer = Producer({**settings_for(topic), "transactional.id": topic})
    retry(producer.init_transactions)
    for number in itertools.count(1):
        report_all("called", topic, number)
        producer.begin_transaction()
        try:
            for partition in PARTITIONS:
                producer.produce(topic, str(number), partition=partition)
            retry(producer.commit_transaction)
            report_all("acknowledged", topic, number)
        except KafkaException as exception:
            if not exception.args[0].txn_requires_abort():
                raise
            retry(producer.abort_transaction)
            report_all("aborted", topic, number, exception)
        time.sleep(0.5)


def consume():
    consumer = Consumer({**settings_for(IDEMPOTENT), "group.id": "librdkafka", "auto.offset.reset": "earliest"})
    consumer.subscribe(TOPICS)
    while True:
        record = consumer.poll()
        if record.error() is None:
            report("received", f"{record.topic()}/{record.partition()}", int(record.value()), record.offset())
        else:
            raise KafkaException(record.error())


start(f"{IDEMPOTENT}/0", produce, IDEMPOTENT, 0.25, {"enable.idempotence": True})
start(f"{PLAIN}/0", produce, PLAIN, 0.5, {})
start(f"{TRANSACTIONS}/0", transact, TRANSACTIONS)
start(f"{IDEMPOTENT}/0", consume)
