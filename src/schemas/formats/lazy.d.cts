export function loadAvro(): typeof import('#avro')
export function loadJsonSchema(): typeof import('#json-schema')
export function loadProtobuf(): typeof import('#protobuf')
