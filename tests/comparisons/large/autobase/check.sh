# shellcheck shell=bash
# A row that is written through PgBouncer reaches both replicas.
ssh node-0 PGPASSWORD=shop-password psql -h node-0 -p 6432 -U shop shop <<<'create table sales as select 42 as amount'
for replica in node-1 node-2; do
  ssh $replica "timeout 60 sh -c 'until sudo -u postgres psql -At shop -c \"table sales\" | grep -x 42; do sleep 1; done'"
done
ssh node-0 patronictl list
