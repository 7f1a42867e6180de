-- A ledger with the duties of the real load: each id is paid once, and no account falls below its floor.
create table accounts (
  name text primary key,
  balance bigint not null default 0,
  floor bigint not null default -1e14,
  check (balance >= floor)
) with (fillfactor = 70);

create type payment as (id text, sender text, receiver text, amount bigint, reference text);

create table payments (
  id text primary key, sender text not null, receiver text not null, amount bigint not null,
  reference text, at timestamptz not null default now()
);

create function pay(id text, sender text, receiver text, amount bigint, reference text) returns void as $$
begin
  insert into payments values (id, sender, receiver, amount, reference) on conflict do nothing;
  if found then
    -- In the order of their names, so that no two payments wait for each other.
    update accounts set balance = balance + case when name = sender then -amount else amount end
      where name = least(sender, receiver);
    update accounts set balance = balance + case when name = sender then -amount else amount end
      where name = greatest(sender, receiver);
  end if;
end $$ language plpgsql;

-- Changes each account once, so a floor is checked only after the whole batch.
create function pay_all(batch payment[]) returns void as $$
begin
  with made as (
    insert into payments select * from unnest(batch) on conflict do nothing returning *
  ), changes as (
    select name, sum(change) as change
    from made, lateral (values (sender, -amount), (receiver, amount)) as entries (name, change)
    group by name
  )
  update accounts set balance = balance + change from changes where accounts.name = changes.name;
end $$ language plpgsql;

create function wallet(number int) returns text as $$
  select 'customers/' || lpad(to_hex(number * 2654435761 % 4294967296), 8, '0') || '/wallet'
$$ language sql immutable;

-- A batch, made by the server because pgbench cannot send lists. Account 0 is in half of all payments.
create function some_payments(count int, accounts int) returns setof payment as $$
  select gen_random_uuid()::text, wallet(case when swap then two else one end),
    wallet(case when swap then one else two end), 150::bigint, 'Order 2026-' || 10000000 + two
  from (
    select one, (one + 1 + floor(random() * (accounts - 1))::int) % accounts as two, random() < 0.5 as swap
    from (
      select case when random() < 0.5 then 0 else floor(random() * accounts)::int end as one
      from generate_series(1, count)
    ) as firsts
  ) as pairs
$$ language sql stable;
