# Confluent's serializers for Python. For each record of the task: reads it, compares it with the value here, and writes that.
import base64, datetime, decimal, json, sys
from confluent_kafka.schema_registry import SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, message_factory

task = json.loads(sys.argv[1])
client = SchemaRegistryClient({"url": task["url"], "timeout": 30})
files = descriptor_pb2.FileDescriptorSet.FromString(base64.b64decode(task["descriptors"]))
ledger = message_factory.GetMessages(files.file)["bank.Ledger"]
Payment = message_factory.GetMessageClass(ledger.DESCRIPTOR.nested_types_by_name["Payment"])
at = datetime.datetime(2001, 9, 9, 1, 46, 40, tzinfo=datetime.timezone.utc)
amount = decimal.Decimal("-123456789012345678.90")
formats = {
    "avro": (
        {"id": -(2**63), "amount": amount, "receipt": b"\x00\xff", "at": at, "notes": {"ü": None, "b": "😀"}, "state": "OPEN"},
        AvroSerializer(client, task["avro"]),
        AvroDeserializer(client),
    ),
    "protobuf": (
        Payment(id=2**64 - 1, amount=-(2**63), receipt=b"\x00\xff", at=at, notes={-1: "😀"}, steps=[-1, 0], state=0, account=0),
        ProtobufSerializer(Payment, client),
        ProtobufDeserializer(Payment, schema_registry_client=client),
    ),
    "json": ({"id": 2**63 - 1, "note": "😀"}, JSONSerializer(task["json"], client), JSONDeserializer(None, schema_registry_client=client)),
}

written = {}
for name, (value, serializer, deserializer) in formats.items():
    read = deserializer(base64.b64decode(task["records"][name]), SerializationContext(name, MessageField.VALUE))
    assert read == value, (name, read)
    written[name] = base64.b64encode(serializer(value, SerializationContext(f"python-{name}", MessageField.VALUE))).decode()

conf = {"schema.id.serializer": header_schema_id_serializer}
written["headed"] = {}
for name, serializer in {
    "avro": AvroSerializer(client, task["avro"], conf=conf),
    "protobuf": ProtobufSerializer(Payment, client, conf),
    "json": JSONSerializer(task["json"], client, conf=conf),
}.items():
    headers = {"other": b""}
    payload = serializer(formats[name][0], SerializationContext(f"python-{name}", MessageField.VALUE, headers))
    written["headed"][name] = [base64.b64encode(part).decode() for part in (headers["__value_schema_id"], payload)]
print(json.dumps(written))
