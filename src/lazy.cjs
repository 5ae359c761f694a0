// A program that only connects does not load the node.
exports.loadEmbedded = () => require('#embedded')
