// A node loads the schema registry for its first request.
exports.loadRegistry = () => require('#schema-registry')
