// RE2 is loaded on demand, because few schemas have a pattern.
exports.loadRe2 = () => require('#re2js')
