import { createConversation } from '../../../test/support/kafka/conversation.ts'
import { runTestdata } from '../../../test/support/testdata.ts'

runTestdata('src/kafka/server/testdata', createConversation)
