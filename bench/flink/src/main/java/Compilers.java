// SPDX-License-Identifier: Apache-2.0
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** The threads of the JIT compilers. The JVM reports only their elapsed time, so this asks Linux. */
class Compilers {
    private final List<Path> threads;

    Compilers() throws IOException {
        try (var all = Files.list(Path.of("/proc/self/task"))) {
            threads = all.filter(thread -> read(thread, "comm").contains("CompilerThre")).toList();
        }
        if (threads.isEmpty()) {
            throw new IllegalStateException("this JVM has no compiler threads of HotSpot");
        }
    }

    double cpuSeconds() {
        return threads.stream().mapToLong(thread -> Long.parseLong(read(thread, "schedstat").split(" ")[0])).sum() / 1e9;
    }

    private static String read(Path thread, String file) {
        try {
            return Files.readString(thread.resolve(file));
        } catch (IOException failure) {
            throw new UncheckedIOException(failure);
        }
    }
}
