// `npm run bench`: the targets beside etcd, Kafka and Redis, or the parts that compare two etcd servers in depth. See README.md.
const isOfParts = process.argv.some((word) => /^--(parts|a|b|sides)(=|$)/.test(word))
await (isOfParts ? import('./etcd.ts') : import('./compare/main.ts'))
