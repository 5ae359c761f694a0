import java.util.Map;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.RichMapFunction;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.sink.TransactionNamingStrategy;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/** Reads "CUSTOMER ORDER" from `orders`, and appends the number of that order among those of its customer. Argument: brokers. */
public class NumberWithFlink {
  public static void main(String[] arguments) throws Exception {
    var brokers = arguments[0];
    var settings = Map.of(
        "rest.bind-address", "127.0.0.1",
        "rest.bind-port", "0",
        "execution.checkpointing.interval", "500ms",
        "restart-strategy.type", "fixed-delay",
        "restart-strategy.fixed-delay.attempts", "20");
    var flink = StreamExecutionEnvironment.createLocalEnvironment(2, Configuration.fromMap(settings));
    var source = KafkaSource.<String>builder()
        .setBootstrapServers(brokers)
        .setTopics("orders")
        .setProperty("isolation.level", "read_committed")
        .setValueOnlyDeserializer(new SimpleStringSchema())
        .build();
    var serializer = KafkaRecordSerializationSchema.<String>builder()
        .setTopic("numbered")
        .setValueSerializationSchema(new SimpleStringSchema())
        .build();
    var sink = KafkaSink.<String>builder()
        .setBootstrapServers(brokers)
        .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
        .setTransactionalIdPrefix("numbering")
        .setTransactionNamingStrategy(TransactionNamingStrategy.POOLING)
        .setProperty("transaction.timeout.ms", "900000")
        .setRecordSerializer(serializer)
        .build();
    flink.fromSource(source, WatermarkStrategy.noWatermarks(), "orders")
        .keyBy(order -> order.split(" ")[0])
        .map(new Numbering())
        .sinkTo(sink);
    flink.execute();
  }

  static class Numbering extends RichMapFunction<String, String> {
    static volatile boolean hasFailed;

    @Override
    public String map(String order) throws Exception {
      // Flink then finds its open transactions, and aborts them.
      if (order.endsWith(" 2500") && !hasFailed) {
        hasFailed = true;
        Thread.sleep(100);
        throw new IllegalStateException("the planned failure");
      }
      var count = getRuntimeContext().getState(new ValueStateDescriptor<>("count", Integer.class));
      count.update(count.value() == null ? 1 : count.value() + 1);
      return order + " " + count.value();
    }
  }
}
