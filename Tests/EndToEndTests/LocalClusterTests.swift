import Foundation
import Testing

extension EndToEnd {
  /// `syncpay cluster`: which data it starts, and which processes it stops.
  @Suite struct LocalCluster {
    /// Runs a script in a new directory, and returns the lines of its output.
    ///
    /// `save DIR [PREFIX]` writes the files of a first start in `DIR/run` for one node on free
    /// ports, with its data in `PREFIX/node1/data`. `pay` prints whether invoice-1 was paid before.
    private func lines(_ script: String) throws -> [String] {
      let directory = NSTemporaryDirectory() + "syncpay-local-\(UUID())"
      try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
      defer { try? FileManager.default.removeItem(atPath: directory) }
      let ports = try freePorts(4)
      let prelude = #"""
        top=$PWD http=\#(ports[0]) peer=\#(ports[1]) other="http=\#(ports[2]) peer=\#(ports[3])"
        nodes() { grep -lsz "^node.data_directory=$top/" /proc/[0-9]*/cmdline | cut -d/ -f3; true; }
        trap 'for pid in $(nodes); do kill -KILL $pid; done' EXIT
        save() {
          mkdir -p "$1/run/configs"
          printf '{"node":{"id":1,"data_directory":"%s"},"http":{"port":%s},
            "cluster":{"name":"local","members":["1=127.0.0.1:%s"]}}' \
            "${2:-run}/node1/data" $http $peer >"$1/run/configs/node1.json"
        }
        cluster() { syncpay cluster "$@" >&2; }
        status() { "$@" && echo 0 || echo $?; }
        pay() {
          syncpay pay --node 127.0.0.1:$http --from a --to b --amount 1 --id invoice-1 \
            --format json | grep -o '"duplicate":[a-z]*'
        }

        """#
      let result = try run(
        "/usr/bin/env",
        [
          "-C", directory, "PATH=\(Binaries.directory):/usr/bin:/bin", "bash", "-ec",
          prelude + script,
        ],
        seconds: 180)
      try #require(result.status == 0, "\(result)")
      return result.lines.map(String.init)
    }

    @Test(arguments: [
      ("run", "cd elsewhere; cluster start --directory ../project/run"),
      ("run", "cd elsewhere; save .; mv run/configs .; cluster start --directory $top/project/run"),
      ("run", "mv project/run moved; cluster start --directory moved"),
      ("run", "cd project/run; cluster start --directory ."),
      ("$top/project/run", "mv project moved; cd moved; cluster start"),
      (
        "$top/project/run",
        "cp -r project copy; rm -r project/run/node1/data/*; cd copy; cluster start"
      ),
      ("state", "cd elsewhere; cluster start --directory ../project/run"),
      ("run", "cluster start --directory project/run --configs project/run/configs"),
    ])
    func `a cluster finds its payments from anywhere`(prefix: String, start: String) throws {
      let said = try lines(
        """
        mkdir elsewhere; save project \(prefix)
        (cd project; cluster start; pay; cluster stop)
        \(start)
        pay
        """)
      #expect(said == [#""duplicate":false"#, #""duplicate":true"#])
    }

    @Test func `a node is known by its data directory, not by a pid file or a name`() throws {
      let said = try lines(
        """
        cp "$(command -v syncpayd)" renamed
        save original; (cd original; cluster start --daemon ../renamed)
        eval $other; save copy; cp original/run/node1.pid copy/run
        (cd copy; status cluster kill node1; cluster start; nodes | wc -l; cluster stop)
        nodes | wc -l
        rm original/run/node1.pid; mv original moved; cd moved; cluster stop
        nodes | wc -l
        """)
      #expect(said == ["1", "2", "1", "0"])
    }

    @Test func `of two starts at once one succeeds, and stop ends its node`() throws {
      let said = try lines(
        """
        save .
        (status cluster start & status cluster start; wait) | sort
        cluster stop; nodes | wc -l
        """)
      #expect(said == ["0", "1", "0"])
    }

    @Test(arguments: [
      #"echo '{"watch":[]}' >configs/nodemon.json"#, "echo '[' >configs/node1.json",
      "save other state; cp other/run/configs/* configs",
    ])
    func `other files in configs do not hide a saved cluster`(write: String) throws {
      let said = try lines(
        "save .; cluster start; mkdir configs; \(write); cluster stop; nodes | wc -l")
      #expect(said == ["0"])
    }

    @Test func `a restart that cannot succeed leaves the node running`() throws {
      let said = try lines(
        """
        save .; cluster start; before=$(nodes)
        status cluster restart 1 --daemon missing
        status cluster restart 1 --daemon run
        SYNCPAY_CA=missing status cluster restart 1
        sed -i 's/"id":1/"id":1,"colour":1/' run/configs/node1.json
        status cluster restart 1
        status [ "$(nodes)" = $before ]
        save .; cluster restart 1
        status [ "$(nodes)" != $before ]
        """)
      #expect(said == ["64", "64", "64", "1", "0", "0"])
    }

    @Test func `the exit status of a node reaches the caller`() throws {
      let said = try lines(
        """
        save .; printf '#!/bin/sh\\nexit 9\\n' >newer; chmod +x newer
        status cluster start --daemon newer
        """)
      #expect(said == ["9"])
    }

    @Test func `the installation finds the home directory without HOME`() throws {
      // The script ends where it would begin to build.
      let said = try lines(
        """
        cp \(SecondReader.repository)/tools/install.sh .
        mkdir building; echo 'echo $target; exit' >building/setup.sh
        printf '#!/bin/sh\\necho 1000\\n' >id; chmod +x id
        env -u HOME PATH=$top:$PATH ./install.sh
        unset HOME; echo ~/.local/bin
        """)
      #expect(said.count == 2 && said[0] == said[1], "\(said)")
    }
  }
}
