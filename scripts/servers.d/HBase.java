// SPDX-License-Identifier: Apache-2.0
import org.apache.hadoop.hbase.master.HMaster;
import org.apache.hadoop.hbase.rest.RESTServer;

/** Runs HBase and its REST gateway in one JVM, which saves the memory of a second one. */
public class HBase {
    public static void main(String[] arguments) throws Exception {
        new Thread(() -> HMaster.main(new String[] {"start"})).start();
        RESTServer.main(new String[] {"start"});
    }
}
