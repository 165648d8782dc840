# shellcheck shell=bash
# A row reaches both replicas.
ssh node-0 sudo -iu postgres psql shop <<<'create table sales as select 42 as amount'
for replica in node-1 node-2; do
  ssh $replica "timeout 60 sh -c 'until sudo -iu postgres psql -At shop -c \"table sales\" | grep -x 42; do sleep 1; done'"
done
