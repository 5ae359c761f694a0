// The code for JSON documents is loaded with the first command that needs it.
exports.loadJson = () => require('#redis-json')
