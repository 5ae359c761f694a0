import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ObjectReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Map;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.kstream.Suppressed;
import org.apache.kafka.streams.kstream.TimeWindows;

/** The same as count.mjs, with Kafka Streams on RocksDB. The input is partitioned by its key, so nothing is shuffled. */
public class Count {
  public record Order(long id, String item, int quantity, int cents, String country) {}

  static final ObjectReader orders = new ObjectMapper().readerFor(Order.class);
  static boolean hasStarted;

  public static void main(String[] arguments) {
    String brokers = arguments[0], input = arguments[1], output = arguments[2];
    var settings = Map.of(
        "bootstrap.servers", brokers,
        "application.id", output,
        "processing.guarantee", "exactly_once_v2",
        "state.dir", arguments[3],
        "commit.interval.ms", arguments[4]);
    var strings = Serdes.String();
    var builder = new StreamsBuilder();
    builder.stream(input, Consumed.with(strings, Serdes.ByteArray()))
        .filter((customer, order) -> isPaid(order))
        .groupByKey()
        .windowedBy(TimeWindows.ofSizeAndGrace(Duration.ofMinutes(1), Duration.ofSeconds(5)))
        .count()
        .suppress(Suppressed.untilWindowCloses(Suppressed.BufferConfig.unbounded()))
        .toStream()
        .map((window, count) -> KeyValue.pair(window.key(), window.window().start() + " " + count))
        .to(output, Produced.with(strings, strings));
    new KafkaStreams(builder.build(), new StreamsConfig(settings)).start();
  }

  static boolean isPaid(byte[] json) {
    if (!hasStarted) System.out.println("started");
    hasStarted = true;
    try {
      return orders.<Order>readValue(json).cents() > 0;
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }
}
