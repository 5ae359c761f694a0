// RE2 is loaded on demand, because few paths have a regular expression.
exports.loadRe2 = () => require('#re2js')
