import org.apache.solr.embedded.*;

/** SolrNode HOME PORT runs a node in Solr's Jetty runner, as Maven has no Solr distribution. */
public class SolrNode {
    public static void main(String[] args) throws Exception {
        var config = JettyConfig.builder().setContext("/solr").setPort(Integer.parseInt(args[1])).build();
        new JettySolrRunner(args[0], config).start();
        System.out.println("node is up");
        Thread.currentThread().join();
    }
}
