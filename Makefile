# Everything here needs Node.js (20.19 or newer), git and make; npm brings the compiler and the linter.
# `make integration` and `make deep` also need Go, which builds etcd and bbolt.

# With their folders, whose times change when a file is removed. Without a slash, test/ would be the target.
SOURCES := $(shell find src/ test/ bench/ course/ examples/ -name node_modules -prune -o \( -name '*.ts' -o -type d \) -print)
BIN := node_modules/.bin
API_TOOLS := test/api-reference/node_modules/.package-lock.json
ETCD_TOOLS := test/etcd/bin/.built

.PHONY: help run maelstrom test tools unit integration fuzz check build format scenarios rules guide api metrics theatre soak deep explore exploration museum course-comparison bench profile bench-storage torture clean

help: ## show this list
	@grep -hE '^[a-z-]+:.*##' $(MAKEFILE_LIST) | sed -E 's/^([a-z-]+):.*## /  make \1	/' | expand -t 22

run: build ## five nodes, twenty seconds, partitions on: is it linearizable?
	bin/raftwright test -w lin-kv --bin bin/lin-kv --node-count 5 --time-limit 20 --rate 100 \
	  --concurrency 4n --nemesis partition --nemesis-interval 4

maelstrom: build ## under the real Maelstrom: each workload, and lin-kv twice more, some eight minutes; ARGS='hard ring'
	maelstrom/run $(or $(ARGS),default)

test: tools check unit ## install, build, check types, lint, format and import rules, and run the usual tests

tools: ## as root, install the Debian packages that some tests need: chromium, prometheus, etcdctl, openssl, gcc
	@sh test/tools.sh

check: build ## run the linter, and check the format and the types of pages
	$(BIN)/tsc -p tsconfig.browser.json
	$(BIN)/biome ci .

unit: build ## run the usual tests, nothing else
	node dist/test/run.js unit

integration: build $(ETCD_TOOLS) ## two versions in one cluster, restore, failover, install from git, real etcd and bbolt
	@sh test/tools.sh --demand openssl
	node dist/test/run.js integration

$(ETCD_TOOLS): test/etcd/build.sh test/etcd/go.mod test/etcd/go.sum
	sh test/etcd/build.sh
	@touch $@

fuzz: build ## feed everything that parses with SEEDS=10000 random inputs each, one after the other
	FUZZ_SEEDS=$(or $(SEEDS),10000) node --test --test-concurrency=1 dist/test/fuzz/*.test.js

build: dist/.built ## install and compile
dist/.built: node_modules/.package-lock.json build.js node-globals.js tsconfig.json tsconfig.examples.json $(SOURCES)
	@# The compiler keeps the output of a removed file, so a removal starts from nothing.
	@test -f $@ && xargs ls < $@ > /dev/null 2>&1 || rm -rf dist
	npm run --silent build
	$(BIN)/tsc -p tsconfig.examples.json
	@echo $(filter %.ts,$(SOURCES)) > $@

node_modules/.package-lock.json: package.json package-lock.json
	npm ci --no-audit --no-fund --ignore-scripts
	@touch $@

format: node_modules/.package-lock.json ## format and apply safe lint fixes
	$(BIN)/biome check --write .

scenarios: build ## write the traces of test/scenarios anew; read the diff before you commit it
	UPDATE=1 node --test dist/test/scenarios/scenarios.test.js

rules: build ## write test/scenarios/rules.md anew: which function follows each rule, which scenario shows it
	UPDATE=1 node --test dist/test/scenarios/rules.test.js

guide: build ## write the generated blocks of docs/learn/guide anew: traces, quoted code, what commands print
	UPDATE=1 node --test dist/test/guide/guide.test.js

api: docs/api/README.md ## write docs/api, which git ignores: what the package exports, from its doc comments
docs/api/README.md: dist/.built $(API_TOOLS)
	cd test/api-reference && node node_modules/typedoc/bin/typedoc --options typedoc.config.mjs \
	  --treatWarningsAsErrors --logLevel Warn --out ../../docs/api
	@touch $@

$(API_TOOLS): test/api-reference/package.json test/api-reference/package-lock.json
	cd test/api-reference && npm ci --no-audit --no-fund
	@touch $@

metrics: build ## write the tables of docs/maelstrom/metrics.md anew: every family that a node shows
	UPDATE=1 node --test dist/test/maelstrom/metrics-page.test.js

theatre: build ## write docs/learn/theatre/index.html anew: the core in a page, to be played by hand
	UPDATE=1 node --test dist/test/lab/theatre/page.test.js

soak: build ## simulate many seeds of the core and of the store, on all cores: make soak SEEDS=1..100000
	bin/raftwright simulate --seeds $(or $(SEEDS),1..1000)
	bin/raftwright simulate --store --seeds $(or $(SEEDS),1..1000)

deep: build api $(ETCD_TOOLS) ## all tests, with more inputs, and every state of all small worlds; half an hour
	@sh test/tools.sh --demand
	node dist/test/run.js deep

explore: build ## visit every state of all small worlds, some minutes; see docs/testing/simulation.md
	bin/raftwright explore

exploration: build ## write the table of docs/testing/simulation.md anew: how many states each world has
	UPDATE=1 node --test dist/test/lab/exploration/worlds.test.js

museum: build ## put known bugs back in, one at a time, and see which nets catch them; SEEDS=20000
	node dist/test/museum/run.js --write --seeds $(or $(SEEDS),1000)

course-comparison: build ## how many mistakes of the course a minute of the bench finds; ARGS='--jobs 2 --only vote'
	node dist/test/lab/course/compare.js $(ARGS)

bench: build ## measure everything, half an hour, and write docs/benchmarks.md; ARGS='core loop' for only these sections
	node dist/bench/run.js $(ARGS)

profile: build ## where a loaded cluster spends its time; ARGS='dist/bench/core-child.js core 64' for a script
	node dist/bench/profile.js $(ARGS)

bench-storage: build ## what the file store makes of a disk, beside the disk alone; ARGS='--dir DIR'
	node dist/bench/storage.js $(ARGS)

torture: build ## minutes of kills and failing system calls on real processes: make torture SECONDS=300
	TORTURE=$(or $(SECONDS),120) node --test --test-concurrency=1 dist/test/storage/torture/*.test.js

clean: ## remove what was built, installed and stored
	rm -rf dist node_modules store test/api-reference/node_modules test/etcd/bin
