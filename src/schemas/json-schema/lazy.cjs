// Few schemas have a pattern.
exports.loadRe2 = () => require('#re2js')
