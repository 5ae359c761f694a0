// Few consumers subscribe by a pattern.
exports.loadRe2 = () => require('#re2js')
