version: "2"

run:
  timeout: 20m
  build-tags:
    - zookeeper # the tests against Apache ZooKeeper

linters:
  default: none
  enable:
    - errcheck
    - errorlint
    - exhaustive
    - forbidigo
    - funlen
    - godot
    - govet
    - ineffassign
    - misspell
    - modernize
    - nilnesserr
    - nolintlint
    - revive
    - sloglint
    - staticcheck
    - unconvert
    - unparam
    - unused
  settings:
    errcheck:
      exclude-functions:
        # Nothing can be done about these, and nothing depends on them: what must be on disk is
        # synced before it is closed, and a socket that fails is found by its next read or write.
        - (net.Conn).Close
        - (net.Conn).SetDeadline
        - (net.Conn).SetReadDeadline
        - (net.Conn).SetWriteDeadline
        - (net.Listener).Close
        - (io.Closer).Close
        - (quoll/log/vfs.File).Close
        # Never fail, by their documentation.
        - crypto/rand.Read
        - (*bytes.Buffer).Write
        - (*strings.Builder).WriteString
        - (hash.Hash).Write
        # What a command says to a person: there is nobody else to tell that it did not arrive.
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        - (*text/tabwriter.Writer).Flush
        # Of temporary directories, at the end.
        - os.RemoveAll
    exhaustive:
      default-signifies-exhaustive: true
    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^time\.Now$
          msg: the clock is an argument here; only the server, its sockets and the commands read it
        - pattern: ^fmt\.Print(ln|f)?$
          msg: a server logs through slog and a command prints to the writer that it was given
        - pattern: ^print(ln)?$
          msg: forgotten debugging
    funlen:
      lines: 80
      statements: -1
    govet:
      enable:
        - shadow
        - nilness
        - copylocks
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      rules:
        - name: exported
        - name: package-comments
    sloglint:
      static-msg: true
      no-mixed-args: true
  exclusions:
    generated: strict
    rules:
      # A test may run as long as its scenario, and its error checks are its assertions.
      - path: _test\.go
        linters: [funlen, errcheck, unparam, forbidigo]
      # The shell around the pure core: it stamps requests, sets deadlines and logs. That the core
      # has no clock at all is checked by arch_test.go.
      - path: ^(internal/.*|transport/.*|cmd/.*|jepsen/.*|quolltest/.*|client/internal/.*)$
        linters: [forbidigo]
        text: time\.Now

formatters:
  enable:
    - gofumpt
  settings:
    gofumpt:
      module-path: quoll

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
