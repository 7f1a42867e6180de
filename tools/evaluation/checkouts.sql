-- Checkouts, after postgres.sql. Each id takes effect once, a hold is captured once, and what is held
-- counts against the floor. Each step makes two numbered entries with the balance after them.
alter table accounts add held bigint not null default 0, add entries bigint not null default 0,
  add check (balance - held >= floor);

create table operations (id text primary key, at timestamptz not null default now());

create table holds (
  id text primary key, sender text not null, receiver text not null, amount bigint not null,
  reference text, is_open boolean not null default true
) with (fillfactor = 90);

create table entries (
  account text, number bigint, operation text not null, other text not null, change bigint not null,
  balance bigint not null, held bigint not null, reference text, at timestamptz not null default now(),
  primary key (account, number)
);

create type step as (id text, sender text, receiver text, amount bigint, held bigint, reference text);

-- One step, for single checkouts.
create function post(s step) returns void as $$
begin
  with debit as (
    update accounts set balance = balance - s.amount, held = held + s.held, entries = entries + 1
    where name = s.sender returning *
  ), credit as (
    update accounts set balance = balance + s.amount, entries = entries + 1
    where name = s.receiver returning *
  )
  insert into entries
  select name, entries, s.id, s.receiver, -s.amount, balance, held, s.reference from debit union all
  select name, entries, s.id, s.sender, s.amount, balance, held, s.reference from credit;
end $$ language plpgsql;

create function hold(h payment) returns text as $$
begin
  insert into operations values (h.id) on conflict do nothing;
  if found then
    -- In the order of their names, so that no two operations wait for each other.
    perform from accounts where name in (h.sender, h.receiver) order by name for no key update;
    insert into holds values (h.*);
    perform post((h.id, h.sender, h.receiver, 0, h.amount, h.reference));
  end if;
  return h.id;
end $$ language plpgsql;

create function capture(hold text, fee bigint, fees text default wallet(0)) returns void as $$
declare
  h holds;
  own text := gen_random_uuid();
begin
  insert into operations values (own) on conflict do nothing;
  if found then
    update holds set is_open = false where id = hold and is_open returning * into strict h;
    perform from accounts where name in (h.sender, h.receiver) order by name for no key update;
    perform post((own, h.sender, h.receiver, h.amount, -h.amount, null));
    -- The busy account is locked last, and so for the shortest time.
    perform post((own, h.receiver, fees, fee, 0, null));
  end if;
end $$ language plpgsql;

-- The steps of a list, from one client. Changes each account once, so a floor is checked only at the end.
create function post_all(steps step[]) returns void as $$
begin
  with sides as (
    select s.id, s.reference, s.ordinality, side.*
    from unnest(steps) with ordinality as s,
      lateral (values (sender, receiver, -amount, s.held), (receiver, sender, amount, 0))
        as side (name, other, change, held)
  ), made as (
    insert into entries
    select name, entries + row_number() over so_far, id, other, change,
      balance + sum(change) over so_far, accounts.held + sum(sides.held) over so_far, reference
    from sides join accounts using (name) window so_far as (partition by name order by ordinality)
  )
  update accounts set balance = balance + change, held = accounts.held + sums.held, entries = entries + count
  from (select name, sum(change) as change, sum(held) as held, count(*) from sides group by name) as sums
  where accounts.name = sums.name;
end $$ language plpgsql;

create function hold_all(batch payment[]) returns text[] as $$
declare
  steps step[];
begin
  with new as (
    insert into operations select id from unnest(batch) on conflict do nothing returning id
  ), made as (
    insert into holds select h.* from unnest(batch) as h join new using (id) returning *
  )
  select array_agg((id, sender, receiver, 0, amount, reference)::step) into steps from made;
  perform post_all(steps);
  return array(select id from unnest(batch));
end $$ language plpgsql;

create function capture_all(ids text[], fee bigint) returns void as $$
declare
  steps step[];
begin
  with ended as (
    update holds set is_open = false where id = any (ids) and is_open
    returning *, gen_random_uuid()::text as own
  ), new as (
    insert into operations select own from ended on conflict do nothing
  )
  select array_agg(s.step) into steps from ended, lateral (values
    ((own, sender, receiver, amount, -amount, null)::step), ((own, receiver, wallet(0), fee, 0, null)::step)
  ) as s (step);
  perform post_all(steps);
end $$ language plpgsql;

-- Made by the server, like some_payments. Account 0 gets the fees, and the next twentieth are shops.
create function some_holds(count int, accounts int) returns setof payment as $$
  select gen_random_uuid()::text,
    wallet(accounts / 20 + 1 + floor(random() * (accounts - accounts / 20 - 1))::int),
    wallet(1 + floor(random() * (accounts / 20))::int), 4000::bigint, 'Order 2026-00000000'
  from generate_series(1, count)
$$ language sql;
