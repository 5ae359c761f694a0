"""redis-om, with JSON documents. The other nodes find a customer by a tag, a list, an embedded field and a text."""
from redis_om import EmbeddedJsonModel, Field, JsonModel, SchemaDetector, get_redis_connection

from search_load import run


class Node:
    def __init__(self, url):
        self.connection = get_redis_connection(url=url)

        class Address(EmbeddedJsonModel, index=True):
            city: str = Field(index=True)

            class Meta:
                database = self.connection
                embedded = True

        class Customer(JsonModel, index=True):
            number: int = Field(index=True, sortable=True)
            email: str = Field(index=True)
            interests: list[str] = Field(index=True)
            note: str = Field(index=True, full_text_search=True)
            address: Address

            class Meta:
                database = self.connection
                model_key_prefix = "customer"

        self.model, self.address_model = Customer, Address

    def create_indexes(self):
        SchemaDetector(conn=self.connection).run()

    def write(self, number):
        self.model(
            number=number,
            email=f"c{number}@shop.example",
            interests=["books", f"topic {number}"],
            note=f"ordered twice n{number}",
            address=self.address_model(city=f"City {number}"),
        ).save()

    def finds(self, number):
        customer = self.model
        conditions = [
            (customer.email == f"c{number}@shop.example") & (customer.interests << [f"topic {number}"]),
            (customer.address.city == f"City {number}") & (customer.note % f"ordering n{number}"),
        ]
        return all([found.number for found in customer.find(condition).all()] == [number] for condition in conditions)

    def numbers(self):
        return [found.number for found in self.model.find(self.model.number >= 0).sort_by("number").all(batch_size=25)]


run(Node)
