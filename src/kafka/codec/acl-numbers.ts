/**
 * Numbers in access rules: `ResourceType`, `PatternType`, `AclOperation` and `AclPermissionType` of Kafka. In a filter, `any`
 * stands for all of them.
 */
export const aclNumbers = {
  any: 1,
  resource: { topic: 2, group: 3, cluster: 4, 'transactional-id': 5 },
  pattern: { match: 2, literal: 3, prefixed: 4 },
  operation: {
    all: 2,
    read: 3,
    write: 4,
    create: 5,
    delete: 6,
    alter: 7,
    describe: 8,
    'cluster-action': 9,
    'describe-configs': 10,
    'alter-configs': 11,
    'idempotent-write': 12,
  },
  permission: { deny: 2, allow: 3 },
} as const

/** The name of a number in one of these tables. Undefined: it has none. */
export function nameOfNumber<Name extends string>(
  numbers: Readonly<Record<Name, number>>,
  number: number,
): Name | undefined {
  return (Object.keys(numbers) as Name[]).find((name) => numbers[name] === number)
}
