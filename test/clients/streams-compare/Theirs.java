// Runs cases on the TopologyTestDriver of Kafka Streams. A case is one line of standard input: its steps and its ending, then "|" and
// its records. Commas separate the items, spaces their fields, and "-" is null. Each case gives one line with its final results.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.state.Stores;

public class Theirs {
  static final Duration DELAY = Duration.ofSeconds(5);
  static final Duration DAY = Duration.ofDays(1);
  /** The key of the records that move the time after the input. They pass every step, and are no results. */
  static final String END = "end";

  final StreamsBuilder builder = new StreamsBuilder();
  final Set<String> topics = new TreeSet<>(Set.of("a"));
  /** Joins emit their results out of order, and only watermarks can tell that to the next operator. So it gets a long grace. */
  Duration grace = DELAY;

  public static void main(String[] args) throws Exception {
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      String[] parts = line.split("\\|");
      System.out.println(String.join(",", new Theirs().run(parts[0].split(","), parts[1].split(","), Path.of(args[0]))));
    }
  }

  static Long mix(Long left, Long right) {
    return (31 * (left == null ? 3 : left) + (right == null ? 7 : right)) % 1_000_003;
  }

  static Duration millis(String text) {
    return Duration.ofMillis(Long.parseLong(text));
  }

  KStream<String, Long> after(KStream<String, Long> stream, String[] step) {
    switch (step[0]) {
      case "filter":
        return stream.filter((key, value) -> END.equals(key) || value % Long.parseLong(step[1]) != 0);
      case "rekey":
        return stream.selectKey((key, value) -> END.equals(key) ? key : "k" + value % Long.parseLong(step[1]));
      case "lookup": {
        topics.add("t");
        var store = Stores.persistentVersionedKeyValueStore("t", DAY.multipliedBy(100));
        KTable<String, Long> table = builder.table("t", Materialized.as(store));
        var joined = Joined.<String, Long, Long>as("lookup").withGracePeriod(grace);
        grace = DAY;
        if (step[1].equals("inner")) return stream.join(table, Theirs::mix, joined);
        // The buffer of a join with a grace period cannot hold a record without a key.
        var keyless = stream.filter((key, value) -> key == null).leftJoin(table, Theirs::mix);
        return stream.filter((key, value) -> key != null).leftJoin(table, Theirs::mix, joined).merge(keyless);
      }
      default: {
        topics.add("b");
        KStream<String, Long> right = builder.stream("b");
        var windows = JoinWindows.ofTimeDifferenceAndGrace(millis(step[2]), grace);
        grace = DAY;
        if (step[1].equals("inner")) return stream.join(right, Theirs::mix, windows);
        if (step[1].equals("left")) return stream.leftJoin(right, Theirs::mix, windows);
        return stream.outerJoin(right, Theirs::mix, windows);
      }
    }
  }

  KStream<String, Long> end(KStream<String, Long> stream, String[] ending) {
    KeyValueMapper<Windowed<String>, Long, String> windowKey =
        (key, value) -> key.key() + " " + key.window().start() + " " + key.window().end();
    switch (ending[0]) {
      case "records":
        return stream;
      case "count":
        return stream.groupByKey().count().toStream();
      case "sum":
        return stream.groupByKey().reduce(Long::sum).toStream();
      case "window":
        var windows = TimeWindows.ofSizeAndGrace(millis(ending[1]), grace).advanceBy(millis(ending[2]));
        return stream.groupByKey().windowedBy(windows).reduce(Long::sum).toStream(windowKey);
      case "session":
        var sessions = SessionWindows.ofInactivityGapAndGrace(millis(ending[1]), grace);
        return stream.groupByKey().windowedBy(sessions).reduce(Long::sum).toStream(windowKey);
      default:
        KTable<String, Long> sums = stream.filter((key, value) -> !END.equals(key)).groupByKey().reduce(Long::sum);
        KTable<String, Long> table = builder.table("u");
        KTable<String, Long> joined = switch (ending[1]) {
          case "inner" -> sums.join(table, Theirs::mix);
          case "left" -> sums.leftJoin(table, Theirs::mix);
          default -> sums.outerJoin(table, Theirs::mix);
        };
        if (ending[0].equals("table-join")) return joined.toStream();
        // A group without rows keeps the sum 0 here.
        return joined.groupBy((key, value) -> KeyValue.pair("k" + value % 3, value))
            .reduce(Long::sum, (sum, value) -> sum - value).toStream().mapValues(sum -> sum == 0 ? null : sum);
    }
  }

  List<String> run(String[] program, String[] records, Path directory) throws Exception {
    KStream<String, Long> stream = builder.stream("a");
    for (int i = 0; i < program.length - 1; i++) stream = after(stream, program[i].split(" "));
    String[] ending = program[program.length - 1].split(" ");
    end(stream, ending).to("out");
    var settings = new Properties();
    settings.put("state.dir", Files.createTempDirectory(directory, "state").toString());
    settings.put("statestore.cache.max.bytes", 0);
    settings.put("default.key.serde", Serdes.StringSerde.class);
    settings.put("default.value.serde", Serdes.LongSerde.class);
    settings.put("dsl.store.suppliers.class", "org.apache.kafka.streams.state.BuiltInDslStoreSuppliers$InMemoryDslStoreSuppliers");
    try (var driver = new TopologyTestDriver(builder.build(), settings)) {
      long lastMs = 0;
      for (String record : records) {
        String[] fields = record.split(" ");
        long timeMs = Long.parseLong(fields[3]);
        Long value = fields[2].equals("-") ? null : Long.valueOf(fields[2]);
        publish(driver, fields[0], fields[1].equals("-") ? null : fields[1], value, timeMs);
        lastMs = Math.max(lastMs, timeMs);
      }
      for (int round = 1; round <= 4; round++)
        for (String topic : topics) publish(driver, topic, END, 1L, lastMs + DAY.multipliedBy(2 * round).toMillis());
      return resultsOf(driver, ending[0].equals("records"));
    }
  }

  static void publish(TopologyTestDriver driver, String topic, String key, Long value, long timeMs) {
    // Outer joins look for unmatched records once a second.
    driver.advanceWallClockTime(Duration.ofSeconds(2));
    driver.createInputTopic(topic, Serdes.String().serializer(), Serdes.Long().serializer()).pipeInput(key, value, timeMs);
  }

  static List<String> resultsOf(TopologyTestDriver driver, boolean isStream) {
    var results = new ArrayList<String>();
    var rows = new TreeMap<String, Long>();
    var output = driver.createOutputTopic("out", Serdes.String().deserializer(), Serdes.Long().deserializer());
    for (var record : output.readRecordsToList()) {
      String key = record.key() == null ? "-" : record.key();
      if (key.startsWith(END)) continue;
      if (isStream) results.add(key + " " + record.timestamp() + " " + record.value());
      else if (record.value() == null) rows.remove(key);
      else rows.put(key, record.value());
    }
    rows.forEach((key, value) -> results.add(key + " " + value));
    return results;
  }
}
