import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;

/** The same as dependents.mjs, with Kafka Streams. Arguments: brokers, output, state directory. */
public class Dependents {
  static final Pattern sizeField = Pattern.compile("\nInstalled-Size: (\\d+)");
  static final Pattern dependsField = Pattern.compile("\n(?:Pre-)?Depends: (.*)");

  public static void main(String[] arguments) {
    var settings = Map.of(
        "bootstrap.servers", arguments[0],
        "application.id", arguments[1],
        "state.dir", arguments[2],
        "processing.guarantee", "exactly_once_v2",
        "commit.interval.ms", "2000",
        "transaction.timeout.ms", "60000",
        "default.key.serde", Serdes.StringSerde.class,
        "default.value.serde", Serdes.StringSerde.class);
    var builder = new StreamsBuilder();
    var packages = builder.<String, String>stream("packages");
    var sizes = packages.mapValues(Dependents::sizeOf).groupByKey().reduce((earlier, later) -> later);
    packages.flatMapValues(Dependents::dependenciesOf)
        .groupBy((key, dependency) -> key.split("/")[0] + "/" + dependency)
        .count()
        .join(sizes, (count, size) -> count + " " + size)
        .toStream()
        .to(arguments[1]);
    new KafkaStreams(builder.build(), new StreamsConfig(settings)).start();
  }

  static String sizeOf(String stanza) {
    var size = sizeField.matcher(stanza);
    return size.find() ? size.group(1) : "0";
  }

  static Set<String> dependenciesOf(String stanza) {
    var names = new HashSet<String>();
    for (var list = dependsField.matcher(stanza); list.find(); )
      for (var each : list.group(1).split("[,|]")) names.add(each.trim().split("[ :(]")[0]);
    return names;
  }
}
