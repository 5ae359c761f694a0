"""LangGraph's checkpointer. A graph starts a thread at one node, and the other nodes read its state and history."""
import operator
from typing import Annotated, TypedDict

from langgraph.checkpoint.redis import RedisSaver
from langgraph.graph import START, StateGraph

from search_load import COUNT_MAX, run


class State(TypedDict):
    number: int
    steps: Annotated[list[str], operator.add]


builder = StateGraph(State)
builder.add_sequence([("plan", lambda _: {"steps": ["plan"]}), ("act", lambda _: {"steps": ["act"]})])
builder.add_edge(START, "plan")


def thread(number):
    return {"configurable": {"thread_id": f"thread-{number}"}}


class Node:
    def __init__(self, url):
        self.saver = RedisSaver(url)
        self.graph = builder.compile(checkpointer=self.saver)

    def create_indexes(self):
        self.saver.setup()

    def write(self, number):
        self.graph.invoke({"number": number}, thread(number), durability="sync")

    def finds(self, number):
        state = self.graph.get_state(thread(number)).values
        steps = [snapshot.metadata["step"] for snapshot in self.graph.get_state_history(thread(number))]
        return state == {"number": number, "steps": ["plan", "act"]} and steps == [2, 1, 0, -1]

    def numbers(self):
        last_checkpoints = self.saver.list(None, filter={"step": 2}, limit=COUNT_MAX)
        return [saved.checkpoint["channel_values"]["number"] for saved in last_checkpoints]


run(Node)
