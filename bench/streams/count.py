# The same as count.mjs, with Quix Streams.
import sys

from quixstreams import Application
from quixstreams.dataframe.windows import Count

brokers, source, output, state_directory, commit_ms = sys.argv[1:]
has_started = False


def is_paid(order):
    global has_started
    if not has_started:
        print('started', flush=True)
        has_started = True
    return order['cents'] > 0


app = Application(
    broker_address=brokers,
    consumer_group=output,
    auto_offset_reset='earliest',
    processing_guarantee='exactly-once',
    commit_interval=int(commit_ms) / 1000,
    state_dir=state_directory,
    loglevel='WARNING',
    # By default, librdkafka pauses for a second whenever its queue is full.
    consumer_extra_config={'fetch.queue.backoff.ms': 10},
)
(
    app.dataframe(app.topic(source, key_deserializer='str', value_deserializer='json'))
    .filter(is_paid)
    .tumbling_window(60_000, grace_ms=5_000)
    .agg(count=Count())
    .final(closing_strategy='partition')
    .apply(lambda window: f"{window['start']} {window['count']}")
    .to_topic(app.topic(output, key_serializer='str', value_serializer='str'))
)
app.run()
