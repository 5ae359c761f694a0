// The code for search is loaded with the first index.
exports.loadSearch = () => require('#redis-search')
