export const topicNameLengthMax = 249

/** Why Kafka does not allow a topic with this name; undefined if it does. */
export function topicNameProblem(name: string): string | undefined {
  if (name === '') return 'a topic has a name'
  if (name === '.' || name === '..') return `"${name}" is no name for a topic`
  if (name.length > topicNameLengthMax)
    return `the name has ${name.length} characters, more than ${topicNameLengthMax}`
  if (/^[\w.-]+$/.test(name)) return undefined
  return `"${name}" has other characters than letters, digits, ".", "_" and "-"`
}
