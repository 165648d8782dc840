//! Evaluates JMESPath on `hostvars` or `vars`, rendering only the variables that the query reads.

use super::{Query, is_truthy, parse};
use crate::template::scope::omit::OMIT;
use crate::template::values::call_arguments::Call;
use crate::template::values::convert::{into_plain_data, to_data, to_plain_data};
use crate::template::values::frame;
use minijinja::{Error, Value as JinjaValue};
use protocol::value::Value;

/// Applies `json_query` to a scope. Returns `None` if the input must be converted to data instead.
pub(crate) fn query_variables(call: &Call) -> Result<Option<Value>, Error> {
    if !frame::is_scope(&call.value) {
        return Ok(None);
    }
    let Some(text) = call.text(0, "expr")? else { return Ok(None) };
    let found = Item::Scope(call.value.clone()).query(&parse(&text)?)?.into_data()?;
    // Text that includes `omit` is computed again, from data without the omitted values.
    let includes_omit = found.as_str().is_some_and(|text| text != OMIT && text.contains(OMIT));
    Ok((!includes_omit).then_some(found))
}

/// An intermediate result. Its type is known, but its contents taint the template only when they
/// are read.
#[derive(Clone)]
enum Item {
    Scope(JinjaValue),
    List(Vec<Item>),
    Data(Value),
}

impl Item {
    const NULL: Item = Item::Data(Value::Null);

    fn from_data(value: Value) -> Result<Item, Error> {
        match value {
            Value::Unknown(_) | Value::Secret(_) => into_plain_data(value).map(Item::Data),
            value => Ok(Item::Data(value)),
        }
    }

    /// Returns a scope's entry, or `None` if it is undefined.
    fn entry(scope: &JinjaValue, key: &JinjaValue) -> Result<Option<Item>, Error> {
        match scope.get_item(key)? {
            entry if entry.is_undefined() => Ok(None),
            entry if frame::is_scope(&entry) => Ok(Some(Item::Scope(entry))),
            entry => Item::from_data(to_data(&entry)?).map(Some),
        }
    }

    fn is_null(&self) -> bool {
        matches!(self, Item::Data(Value::Null))
    }

    /// Reads the whole item.
    fn into_data(self) -> Result<Value, Error> {
        match self {
            Item::Scope(scope) => to_plain_data(&scope),
            Item::List(items) => items
                .into_iter()
                .map(Item::into_data)
                .collect::<Result<Vec<_>, _>>()
                .map(Value::list),
            Item::Data(value) => into_plain_data(value),
        }
    }

    /// Returns the items of a list, or `None` for anything else.
    fn items(&self) -> Result<Option<Vec<Item>>, Error> {
        match self {
            Item::List(items) => Ok(Some(items.clone())),
            Item::Data(Value::List(items)) => {
                items.iter().cloned().map(Item::from_data).collect::<Result<_, _>>().map(Some)
            }
            _ => Ok(None),
        }
    }

    /// Returns the values of a scope.
    fn values(scope: &JinjaValue) -> Result<Item, Error> {
        let entries = scope.try_iter()?.filter_map(|key| Item::entry(scope, &key).transpose());
        entries.collect::<Result<_, _>>().map(Item::List)
    }

    /// Replaces each item of a list with the items that `replace` returns. Anything else gives null.
    fn flat_map(&self, replace: impl Fn(Item) -> Result<Vec<Item>, Error>) -> Result<Item, Error> {
        let Some(items) = self.items()? else { return Ok(Item::NULL) };
        let replaced = items.into_iter().map(replace).collect::<Result<Vec<_>, _>>()?;
        Ok(Item::List(replaced.into_iter().flatten().collect()))
    }

    /// Evaluates a query. Only navigation is implemented here. Operators and functions are left to
    /// [`Query::evaluate`], with the results of their operands as literals.
    fn query(&self, query: &Query) -> Result<Item, Error> {
        let data = |operand: &Query| self.query(operand)?.into_data();
        let literal = |operand: &Query| match operand {
            Query::Reference(_) => Ok(operand.clone()),
            _ => data(operand).map(Query::Literal),
        };
        let compute = |query: Query| query.evaluate(&Value::Null).map(Item::Data);
        match (query, self) {
            (Query::Current, _) => Ok(self.clone()),
            (Query::Literal(value), _) => Ok(Item::Data(value.clone())),
            (Query::Field(name), Item::Scope(scope)) => {
                Ok(Item::entry(scope, &name.as_str().into())?.unwrap_or(Item::NULL))
            }
            (Query::Field(name), Item::Data(value)) => {
                Item::from_data(value.get(name).cloned().unwrap_or_default())
            }
            (Query::Index(index), Item::List(items)) => {
                let index = if *index < 0 { index + items.len() as i64 } else { *index };
                let item = usize::try_from(index).ok().and_then(|index| items.get(index));
                Ok(item.cloned().unwrap_or(Item::NULL))
            }
            (Query::Pipe(first, second), _) => self.query(first)?.query(second),
            (Query::Projection(list, each), _) => self.query(list)?.flat_map(|item| {
                let result = item.query(each)?;
                Ok(if result.is_null() { Vec::new() } else { vec![result] })
            }),
            (Query::Flatten(list), _) => {
                self.query(list)?.flat_map(|item| Ok(item.items()?.unwrap_or_else(|| vec![item])))
            }
            (Query::Filter(list, test), _) => self.query(list)?.flat_map(|item| {
                let is_selected = is_truthy(&item.query(test)?.into_data()?);
                Ok(if is_selected { vec![item] } else { Vec::new() })
            }),
            (Query::Values(operand), _) => match self.query(operand)? {
                Item::Scope(scope) => Item::values(&scope),
                other => compute(Query::Values(Query::Literal(other.into_data()?).into())),
            },
            (Query::Call(name, operands), Item::Scope(scope))
                if name == "values" && matches!(operands[..], [Query::Current]) =>
            {
                Item::values(scope)
            }
            (Query::Call(name, operands), _) => compute(Query::Call(
                name.clone(),
                operands.iter().map(literal).collect::<Result<_, _>>()?,
            )),
            (Query::Compare(operator, left, right), _) => {
                compute(Query::Compare(operator, literal(left)?.into(), literal(right)?.into()))
            }
            (Query::Not(operand), _) => compute(Query::Not(literal(operand)?.into())),
            (Query::And(left, right) | Query::Or(left, right), _) => {
                let left = data(left)?;
                let is_decided = is_truthy(&left) == matches!(query, Query::Or(..));
                if is_decided { Ok(Item::Data(left)) } else { self.query(right) }
            }
            (Query::List(items), _) if !self.is_null() => {
                items.iter().map(|item| self.query(item)).collect::<Result<_, _>>().map(Item::List)
            }
            (Query::Dict(entries), _) if !self.is_null() => {
                let entries = entries.iter().map(|(name, entry)| Ok((name, data(entry)?)));
                Ok(Item::Data(Value::map(entries.collect::<Result<Vec<_>, Error>>()?)))
            }
            _ => query.evaluate(&self.clone().into_data()?).map(Item::Data),
        }
    }
}
