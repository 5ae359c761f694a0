# Confluent's serializers for Python. The argument is a task of acceptance.ts, and the output its result.
import base64, json, pathlib, sys
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, json_format, message_factory

task = json.loads(sys.argv[1])
schemas = json.loads((pathlib.Path(__file__).parent / "schemas.json").read_text())
login = {"basic.auth.user.info": task["login"]} if "login" in task else {}
# Retries would only delay the change to the next URL.
client = SchemaRegistryClient({"url": ",".join(task["urls"]), "timeout": 30, "max.retries": 0, **login})
files = descriptor_pb2.FileDescriptorSet.FromString(base64.b64decode(task["descriptors"]))
Order = message_factory.GetMessages(files.file)["shop.Order"]


def write(kind, context, order):
    settings = {"auto.register.schemas": task["registers"]}
    if kind == "PROTOBUF":
        return ProtobufSerializer(Order, client, settings)(json_format.ParseDict(order, Order()), context)
    given = schemas[kind]
    if task["registers"]:
        client.register_schema(given["reference"]["subject"], Schema(json.dumps(given["address"]), kind))
    schema = Schema(json.dumps(given["order"]), kind, [SchemaReference(**given["reference"])])
    serializer = AvroSerializer(client, schema, conf=settings) if kind == "AVRO" else JSONSerializer(schema, client, conf=settings)
    return serializer(order, context)


def read(kind, context, data):
    if kind == "PROTOBUF":
        return json_format.MessageToDict(ProtobufDeserializer(Order, schema_registry_client=client)(data, context))
    deserializer = AvroDeserializer(client) if kind == "AVRO" else JSONDeserializer(None, schema_registry_client=client)
    return deserializer(data, context)


def run(record):
    kind, context = record["type"], SerializationContext(record["topic"], MessageField.VALUE)
    if "bytes" in record:
        return read(kind, context, base64.b64decode(record["bytes"]))
    return base64.b64encode(write(kind, context, record["order"])).decode()


print(json.dumps([run(record) for record in task["records"]]))
