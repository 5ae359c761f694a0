// Each language is loaded with its first schema.
exports.loadAvro = () => require('#avro')
exports.loadJsonSchema = () => require('#json-schema')
exports.loadProtobuf = () => require('#protobuf')
