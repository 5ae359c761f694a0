// Model checker for src/replication/raft: visits every state of small models and checks the invariants of Raft in each.
//   npm run suite -- explore [--model NAME|all] [--minutes N] [--states N] [--totals]
// Prints one line for each model. On a violation it prints the path as a case file for src/replication/raft/testdata and exits
// with code 1. See docs/internals/verification.md.
import './explorer/open-fields.ts'

const { explore } = await import('./explorer/main.ts')
explore()
