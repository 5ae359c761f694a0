// Kafka's Java client: five producers, a consumer group and a share group. ../events.ts explains what it reports.
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class Hangs {
  static final int PARTITIONS = 3;
  static final List<String> TOPICS = List.of("java-idempotent", "java-impatient", "java-plain", "java-transactions");
  static FileOutputStream events;
  static String brokers;

  interface Work {
    void run(String topic) throws Exception;
  }

  public static void main(String[] args) throws IOException {
    System.setProperty("org.slf4j.simpleLogger.showDateTime", "true");
    System.setProperty("org.slf4j.simpleLogger.dateTimeFormat", "HH:mm:ss.SSS");
    events = new FileOutputStream(args[0], true);
    brokers = Arrays.stream(args).skip(1).map(host -> host + ":9092").collect(Collectors.joining(","));
    start("java-idempotent", topic -> produce(topic, 250, Map.of()));
    // These two give a request up during a hang, close its connection, and repeat it. Without idempotence, only a single request
    // in flight keeps the order.
    start("java-impatient", topic -> produce(topic, 500, Map.of("request.timeout.ms", 1500)));
    Map<String, Object> plain =
        Map.of("request.timeout.ms", 1500, "enable.idempotence", false, "max.in.flight.requests.per.connection", 1);
    start("java-plain", topic -> produce(topic, 500, plain));
    start("java-transactions", Hangs::transact);
    start("java-idempotent", topic -> consume());
    start("java-queue", topic -> produce(topic, 1000, Map.of()));
    start("java-queue", Hangs::share);
  }

  /** Runs the work in a thread. An exception is a fatal error of the topic's lanes. */
  static void start(String topic, Work work) {
    new Thread(() -> {
      try {
        work.run(topic);
      } catch (Exception error) {
        error.printStackTrace();
        reportAll("fatal", topic, 0, error + ", caused by " + error.getCause());
      }
    }).start();
  }

  static void produce(String topic, int paceMs, Map<String, Object> settings) throws InterruptedException {
    var producer = producerFor(topic, settings);
    for (int next = 1; ; next++) {
      int number = next;
      reportAll("called", topic, number, "");
      for (int partition = 0; partition < PARTITIONS; partition++) {
        String lane = topic + "/" + partition;
        producer.send(new ProducerRecord<>(topic, partition, null, "" + number), (stored, error) -> {
          if (error != null) report("failed", lane, number, error);
          else report("acknowledged", lane, number, stored.hasOffset() ? stored.offset() : "");
        });
      }
      Thread.sleep(paceMs);
    }
  }

  static void transact(String topic) throws InterruptedException {
    var producer = producerFor(topic, Map.of("transactional.id", topic));
    retry(producer::initTransactions);
    for (int number = 1; ; number++) {
      reportAll("called", topic, number, "");
      producer.beginTransaction();
      try {
        for (int partition = 0; partition < PARTITIONS; partition++)
          producer.send(new ProducerRecord<>(topic, partition, null, "" + number));
        retry(producer::commitTransaction);
        reportAll("acknowledged", topic, number, "");
      } catch (KafkaException error) {
        // After a fatal error, the abort throws too.
        retry(producer::abortTransaction);
        reportAll("aborted", topic, number, error);
      }
      Thread.sleep(500);
    }
  }

  static void retry(Runnable call) {
    while (true) {
      try {
        call.run();
        return;
      } catch (TimeoutException error) {
        error.printStackTrace();
      }
    }
  }

  static void consume() {
    Map<String, Object> settings = Map.of(
        "bootstrap.servers", brokers, "group.id", "java", "auto.offset.reset", "earliest", "isolation.level", "read_committed");
    var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(TOPICS);
    while (true) consumer.poll(Duration.ofSeconds(1)).forEach(Hangs::reportReceived);
  }

  /** Each poll accepts the records of the last one. */
  static void share(String topic) {
    Map<String, Object> settings = Map.of("bootstrap.servers", brokers, "group.id", topic);
    var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(topic));
    while (true) consumer.poll(Duration.ofSeconds(1)).forEach(Hangs::reportReceived);
  }

  static void reportReceived(ConsumerRecord<String, String> record) {
    report("received", record.topic() + "/" + record.partition(), Integer.parseInt(record.value()), record.offset());
  }

  static KafkaProducer<String, String> producerFor(String topic, Map<String, Object> settings) {
    var all = new HashMap<>(settings);
    all.putAll(Map.of("bootstrap.servers", brokers, "client.id", topic));
    return new KafkaProducer<>(all, new StringSerializer(), new StringSerializer());
  }

  static void reportAll(String kind, String topic, int number, Object detail) {
    for (int partition = 0; partition < PARTITIONS; partition++) report(kind, topic + "/" + partition, number, detail);
  }

  static synchronized void report(String kind, String lane, int number, Object detail) {
    String line = System.currentTimeMillis() + " " + kind + " " + lane + " " + number + " " + detail;
    try {
      events.write((line.replaceAll("\\s+", " ").trim() + "\n").getBytes());
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }
}
