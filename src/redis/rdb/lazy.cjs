// The code for JSON documents is loaded with the first document of Redis 8.8.
exports.loadJson = () => require('#redis-json')
