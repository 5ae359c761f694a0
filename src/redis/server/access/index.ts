/**
 * redis/server/access: who a client is, and what it may do. The users are those of `cluster/auth`, and the syntax of their rules
 * is in `redis/acl`.
 *
 * Files in reading order: `login`, `needs` (the permissions that a request needs), `permissions`.
 */
export { Login, type RedisAccess, refusalFor } from './login.ts'
export { keyNeedsOf, type Need } from './needs.ts'
export { denialOf, mayAdminister } from './permissions.ts'
