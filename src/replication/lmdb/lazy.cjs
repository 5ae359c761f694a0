// A node in memory and `--help` start sooner without lmdb, and run where it has no binary.
exports.loadLmdb = () => require('#lmdb')
