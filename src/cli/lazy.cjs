// A node would only start more slowly with the commands of clients.
exports.loadClientCommands = () => require('#quorate-client')
