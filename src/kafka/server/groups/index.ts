/**
 * kafka/server/groups: the members of the groups whose coordinator this node leads. The rules are in `kafka/consumer-groups`.
 *
 * Files in reading order: `group-host` gives the rules their time and their store. `waiting-fetches` ends the long polls of a
 * client for which a group waits.
 */
export { coordinatorFailure, GroupHost, orRefused } from './group-host.ts'
