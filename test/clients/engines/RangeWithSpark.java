import org.apache.spark.sql.SparkSession;

/** Prints the values of `orders` in a range of time, one partition after the other. Arguments: brokers, start, end. */
public class RangeWithSpark {
  public static void main(String[] arguments) {
    String brokers = arguments[0], startMs = arguments[1], endMs = arguments[2];
    var spark = SparkSession.builder()
        .master("local[1]")
        .config("spark.ui.enabled", "false")
        .config("spark.driver.host", "127.0.0.1")
        .getOrCreate();
    spark.sparkContext().setLogLevel("WARN");
    var orders = spark.read().format("kafka")
        .option("kafka.bootstrap.servers", brokers)
        .option("kafka.isolation.level", "read_committed")
        .option("subscribe", "orders")
        .option("startingTimestamp", startMs)
        .option("startingOffsetsByTimestampStrategy", "latest")
        .option("endingTimestamp", endMs)
        .load();
    var rows = orders.selectExpr("CAST(value AS STRING)").toLocalIterator();
    rows.forEachRemaining(row -> System.out.println("row " + row.getString(0)));
    spark.stop();
  }
}
