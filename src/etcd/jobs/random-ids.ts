// A client makes a random id for a job that has none. The prefix keeps it apart from ids that programs choose, such as hashes.
const prefix = 'auto-'
export const randomIdDigits = 24
const pattern = new RegExp(`^${prefix}[\\da-f]{${randomIdDigits}}$`)

export function randomIdOf(hexDigits: string): string {
  return prefix + hexDigits
}

export function isRandomId(id: string): boolean {
  return pattern.test(id)
}
