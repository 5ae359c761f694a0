// A program that uses only keys does not load topics and channels.
exports.loadChannels = () => require('#channels')
exports.loadMessaging = () => require('#messaging')
